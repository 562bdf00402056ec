package kubetest

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// AwaitRequest waits until a fake client has received a request, such as "watch" for "nodes". The
// test fails if that takes a minute.
//
// An informer can be synced before its watch starts, and a fake client does not report earlier
// deletions to a watch. So tests wait for the watch before they delete objects or count requests.
func AwaitRequest(t testing.TB, client clienttesting.FakeClient, verb, resource string) {
	t.Helper()
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		if !slices.ContainsFunc(client.Actions(), func(a clienttesting.Action) bool { return a.Matches(verb, resource) }) {
			return fmt.Errorf("no request to %s %s", verb, resource)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

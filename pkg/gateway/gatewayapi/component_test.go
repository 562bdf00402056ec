package gatewayapi

import (
	"context"
	"errors"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
	gatewayfake "sigs.k8s.io/gateway-api/pkg/client/clientset/versioned/fake"
)

// The supervisor can start the component again only after it has returned.
func TestErrorEndsTheWaitForMissingKinds(t *testing.T) {
	t.Parallel()
	refused := errors.New("refused")
	gateway := &gatewayfake.Clientset{}
	gateway.AddReactor("*", "gatewayclasses", func(clienttesting.Action) (bool, runtime.Object, error) { return true, nil, refused })
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	err := New(Options{}).serve(ctx, clients{kube: fake.NewClientset(), gateway: gateway}, api{resources: []string{"gatewayclasses"}})
	if !errors.Is(err, refused) || ctx.Err() != nil {
		t.Errorf("serve returned %v, and its context has the error %v", err, ctx.Err())
	}
}

package floating

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func testAnnouncer(t *testing.T, apiReady func(context.Context) error) *Announcer {
	a := New(testConfig(), Options{
		ProxyReady: func(context.Context) error { return nil }, APIReady: apiReady, Removed: func(name string) bool { return name == "removed" },
	})
	a.paths.Floating = filepath.Join(t.TempDir(), "floating.json")
	return a
}

// background runs f until the test ends.
func background(t *testing.T, f func(context.Context)) {
	var running sync.WaitGroup
	running.Go(func() { f(t.Context()) })
	t.Cleanup(running.Wait)
}

func TestReportsAreWrittenAndThePlanIsStored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, own := t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "one"}}
		client := fake.NewClientset(own, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: ConfigMap}, Data: map[string]string{
			"services": `[{"ip":"192.0.2.80","services":["shop/web"]}]`, "server.two": "{}", "server.removed": "{}",
		}})
		a := testAnnouncer(t, func(context.Context) error { return nil })
		a.observed(ctx, testHost(t), nil)
		background(t, func(ctx context.Context) { (&syncer{Announcer: a, client: client}).run(ctx) })
		check := func(when, wantKeys string) {
			t.Helper()
			poll.Pause(ctx, time.Second)
			m, mapErr := client.CoreV1().ConfigMaps("kube-system").Get(ctx, ConfigMap, metav1.GetOptions{})
			n, nodeErr := client.CoreV1().Nodes().Get(ctx, "one", metav1.GetOptions{})
			if err := errors.Join(mapErr, nodeErr); err != nil {
				t.Fatalf("%s: %v", when, err)
			}
			if keys := fmt.Sprint(slices.Sorted(maps.Keys(m.Data))); keys != wantKeys || !parseReport(m.Data["server.one"]).Reaches(a.machine.virtual) {
				t.Errorf("%s: the ConfigMap has %v", when, m.Data)
			}
			if !ReportOf(n).Reaches(simulatedIP) {
				t.Errorf("%s: the Node has the annotations %v", when, n.Annotations)
			}
			if stored, _ := readState(a.paths); len(stored.Plan.Services) != 1 {
				t.Errorf("%s: stored %+v", when, stored)
			}
		}
		check("at the start", "[server.one server.two services]")

		_, err := client.CoreV1().Nodes().Update(ctx, own, metav1.UpdateOptions{})
		if err := errors.Join(err, client.CoreV1().ConfigMaps("kube-system").Delete(ctx, ConfigMap, metav1.DeleteOptions{})); err != nil {
			t.Fatal(err)
		}
		check("after a user deleted them", "[server.one]")

		if err := Withdraw(ctx, client); err != nil {
			t.Fatal(err)
		}
		poll.Pause(ctx, time.Second)
		if got := a.currentTargets(); len(got) != 1 || !got[0].forAPI() {
			t.Errorf("without servicelb, the targets are %+v", got)
		}
	})
}

func TestServerOffersTheAddressAfterSeveralFailedChecks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var ready atomic.Bool
		a := testAnnouncer(t, func(context.Context) error {
			if !ready.Load() {
				return errors.New("not ready")
			}
			return nil
		})
		a.SetVirtualAddress(netip.MustParseAddr("192.0.2.6"))
		background(t, a.probeAPI)
		poll.Pause(t.Context(), apiInterval/2)
		for i, c := range []struct{ ready, able bool }{{false, false}, {true, true}, {false, true}, {false, true}, {false, false}, {true, true}} {
			ready.Store(c.ready)
			poll.Pause(t.Context(), apiInterval)
			if got := a.currentTargets()[0]; got.Able != c.able || got.IP.String() != "192.0.2.6" {
				t.Errorf("check %d: %+v", i, got)
			}
		}
	})
}

package servicelb

import (
	"testing"
	"testing/synctest"
)

// withSlowNode returns a cluster with a Service on a port, and a second node that responds slowly.
func withSlowNode(t *testing.T, port int32) *fixture {
	t.Helper()
	w := newFixture(t, service("web", 0, port))
	w.slow, w.reports.maxAge = ServerPath+"two", reportAge
	if err := w.nodes.Add(node("two", "InternalIP=10.0.0.2")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.reports.running.Wait)
	return w
}

func TestSlowNodeDoesNotDelayTheAddressesOfOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := withSlowNode(t, 80)
		for range 2 {
			if waiting, _ := w.syncOnce(t); !waiting || len(w.service(t, "web").Status.LoadBalancer.Ingress) != 1 {
				t.Fatalf("before the slow node responds: waiting %v, status %+v", waiting, w.service(t, "web").Status)
			}
		}
		<-w.late
		if waiting, _ := w.syncOnce(t); waiting || len(w.service(t, "web").Status.LoadBalancer.Ingress) != 2 {
			t.Errorf("after it has responded: waiting %v, status %+v", waiting, w.service(t, "web").Status)
		}
		if w.reports.running.Wait(); len(w.asked) != 2 {
			t.Errorf("the requests are %v, want one for each node", w.asked)
		}
	})
}

func TestConflictOnASlowNodeStaysWhileItIsAskedAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := withSlowNode(t, 22)
		w.syncOnce(t)
		<-w.late
		if _, writes := w.syncOnce(t); len(writes) == 0 {
			t.Fatal("the conflict on the slow node is not reported")
		}
		w.reports.running.Wait()
		clear(w.reports.last) // as if they had expired
		if _, writes := w.syncOnce(t); len(writes) > 0 {
			t.Errorf("while the slow node is asked again, the writes are %v", writes)
		}
	})
}

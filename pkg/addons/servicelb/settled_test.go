package servicelb

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/config"
)

// cacheWrites makes the cache get each written Service, while the others keep their pointers.
func (w *fixture) cacheWrites() {
	w.client.PrependReactor("update", "services", func(a clienttesting.Action) (bool, runtime.Object, error) {
		s := a.(clienttesting.UpdateAction).GetObject()
		return true, s, w.services.Update(s)
	})
}

// settle runs sync until it writes no status, and returns how many it has written.
func (w *fixture) settle(t *testing.T) (writes int) {
	t.Helper()
	for before := -1; before < writes; {
		w.client.ClearActions()
		if _, err := w.sync(t.Context()); err != nil {
			t.Fatal(err)
		}
		before = writes
		for _, a := range w.client.Actions() {
			if a.Matches("update", "services") {
				writes++
			}
		}
	}
	return writes
}

func TestSettledServicesHaveTheStatusOfANewLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		random, w := rand.New(rand.NewPCG(1, 0)), newFixture(t)
		w.cacheWrites()
		w.cfg.Network.LoadBalancerAddresses = []config.AddressRange{{Prefix: netip.MustParsePrefix("192.0.2.0/31")}}
		for step := range 300 {
			n := node(fmt.Sprint("node-", random.IntN(3)), fmt.Sprint("InternalIP=10.0.0.", random.IntN(4)), fmt.Sprint("InternalIP=fd00::", random.IntN(2)))
			changes := []func(*corev1.Service){dual, dual, udp, local, own("shared"), leaving}
			s := service(fmt.Sprint("service-", random.IntN(6)), random.IntN(3), []int32{22, 80, 81, 82, 83}[random.IntN(5)], changes[random.IntN(len(changes))])
			var err error
			switch old, _, _ := w.services.Get(s); random.IntN(8) {
			case 0:
				err = w.nodes.Update(n)
			case 1:
				err = w.nodes.Update(notReady(n))
			case 2:
				err = w.services.Delete(s)
			case 3:
				slice := readyOn(n.Name, "one")("", "")[0]
				slice.Namespace, slice.Name, slice.Labels = s.Namespace, s.Name, map[string]string{discoveryv1.LabelServiceName: s.Name}
				err = w.slices.Update(slice)
			default:
				if old != nil {
					s.Status = old.(*corev1.Service).Status
				}
				err = w.services.Update(s)
			}
			if err != nil {
				t.Fatal(err)
			}
			w.settle(t)
			kept := w.settled
			if w.settled = (settled{}); w.settle(t) > 0 {
				t.Fatalf("step %d: a new leader changes the status of a Service", step)
			}
			w.settled = kept
		}
	})
}

// This test is not parallel, because it counts allocations.
func TestSettledServiceCostsNothingForEachNode(t *testing.T) {
	const services = 30
	var costs []float64 // of one Service in a pass
	for _, nodes := range []int{3, 30} {
		w := newFixture(t)
		addresses := []string{"10.0.0.1"}
		for i := range nodes {
			addresses = append(addresses, fmt.Sprint("10.0.1.", i))
			if err := w.nodes.Add(node(fmt.Sprint("node-", i), "InternalIP="+addresses[i+1])); err != nil {
				t.Fatal(err)
			}
		}
		pass := func() {
			if w.settle(t) > 0 {
				t.Fatal("a status has changed")
			}
		}
		without := testing.AllocsPerRun(3, pass)
		for i := range int32(services) {
			if err := w.services.Add(service(fmt.Sprint("service-", i), 0, 8000+i, has(8000+i, addresses...))); err != nil {
				t.Fatal(err)
			}
		}
		costs = append(costs, (testing.AllocsPerRun(3, pass)-without)/services)
	}
	t.Logf("allocations: %v", costs)
	if costs[1] > costs[0]+2 || costs[0] > 15 {
		t.Errorf("each unchanged Service needs %.1f allocations, and %.1f with ten times the nodes", costs[0], costs[1])
	}
}

package servicelb

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/node/labels"
)

const sharedAddress = "192.0.2.8"

func stranger(s *corev1.Service) { s.Namespace = "other" }

// podsOn makes a Service keep traffic local, with ready pods on these nodes.
func podsOn(nodes string) func(*corev1.Service) {
	return func(s *corev1.Service) {
		local(s)
		annotated("pods", nodes)(s)
	}
}

// subnetWith returns a cluster with three nodes that can announce sharedAddress.
func subnetWith(t *testing.T, services ...*corev1.Service) view {
	t.Helper()
	v := view{services: services, addresses: ranges(t, "192.0.2.8/30")}
	for _, name := range []string{"a", "b", "c"} {
		v.nodes = append(v.nodes, inSubnet(node(name)))
	}
	v.slices = func(_, name string) []*discoveryv1.EndpointSlice {
		s := services[slices.IndexFunc(services, func(s *corev1.Service) bool { return s.Name == name })]
		slice := &discoveryv1.EndpointSlice{}
		for _, node := range strings.Fields(s.Annotations["pods"]) {
			slice.Endpoints = append(slice.Endpoints, discoveryv1.Endpoint{NodeName: &node})
		}
		return []*discoveryv1.EndpointSlice{slice}
	}
	return v
}

func candidatesOf(addresses []floating.Address) string {
	var nodes []string
	for _, a := range addresses {
		for _, c := range a.Candidates {
			nodes = append(nodes, c.Node)
		}
	}
	slices.Sort(nodes)
	return strings.Join(nodes, " ")
}

func TestFirstServiceDecidesWhereItsAddressLives(t *testing.T) {
	t.Parallel()
	type changes = []func(*corev1.Service)
	consent := annotated("kelp.io/share-address-with", "third, other")
	for name, c := range map[string]struct {
		first, later changes
		want         string
	}{
		"another namespace removes no candidate": {nil, changes{stranger, podsOn("b")}, "a b c"},
		"nor one of a local Service":             {changes{podsOn("a b")}, changes{stranger, podsOn("b c")}, "a b"},
		"and adds none":                          {changes{podsOn("a")}, changes{stranger, podsOn("b")}, "a"},
		"it cannot give itself consent":          {nil, changes{stranger, podsOn("b"), consent}, "a b c"},
		"the first Service can":                  {changes{consent}, changes{stranger, podsOn("b")}, "b"},
		"its namespace needs none":               {nil, changes{podsOn("b")}, "b"},
		"but the first stays reachable":          {changes{podsOn("a")}, changes{podsOn("b")}, "a"},
		"without pods, it needs no node":         {changes{podsOn("")}, changes{stranger, podsOn("b")}, "b"},
	} {
		v := subnetWith(t, service("first", 0, 80, append(c.first, wants(sharedAddress))...), service("later", 1, 81, append(c.later, wants(sharedAddress))...))
		if got := candidatesOf(v.floatingAddresses(decide(v), nil)); got != c.want {
			t.Errorf("%s: the candidates are %q, want %q", name, got, c.want)
		}
	}
}

func TestOlderServiceCannotTakeOverAnAddress(t *testing.T) {
	t.Parallel()
	web := service("web", 1, 80, wants(sharedAddress), has(80, sharedAddress))
	v := subnetWith(t, web)
	plan := v.floatingAddresses(decide(v), nil)
	v = subnetWith(t, web, service("old", 0, 81, stranger, podsOn("b"), wants(sharedAddress), has(81, sharedAddress)))
	for range 2 { // the second plan has both Services
		plan = v.floatingAddresses(decide(v), plan)
		if got := candidatesOf(plan); got != "a b c" {
			t.Errorf("the candidates are %q", got)
		}
	}

	mover := service("old", 0, 80, stranger, wants(sharedAddress), has(80, "192.0.2.9"))
	decisions := decide(subnetWith(t, web, mover))
	if len(decisions[web].addresses) != 1 || len(decisions[mover].addresses) != 0 {
		t.Errorf("the Service with the port got %+v, and the one that requests it %+v", decisions[web], decisions[mover])
	}
}

func TestServiceLearnsThatItsAddressLivesElsewhere(t *testing.T) {
	t.Parallel()
	w := newFixture(t, service("web", 0, 80, stranger, wants(sharedAddress)), service("dns", 1, 53, local, wants(sharedAddress)))
	w.cfg.Network.LoadBalancerAddresses = ranges(t, sharedAddress)
	defer w.openPlan(t.Context(), func() {})()
	slice := &discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Labels: map[string]string{discoveryv1.LabelServiceName: "dns"}}}
	for _, name := range []string{"a", "b"} {
		if err := w.nodes.Add(inSubnet(node(name))); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		node   string // gets a pod
		warned bool
	}{{"a", true}, {"b", false}} {
		slice.Endpoints = append(slice.Endpoints, discoveryv1.Endpoint{NodeName: &step.node})
		if err := w.Controller.slices.Update(slice); err != nil {
			t.Fatal(err)
		}
		w.syncOnce(t)
		status := w.service(t, "dns").Status
		warned := meta.IsStatusConditionTrue(status.Conditions, corev1.LoadBalancerPortsError)
		if warned != step.warned || len(status.LoadBalancer.Ingress) != 1 {
			t.Errorf("after a pod on node %s, the status is %+v", step.node, status)
		}
	}
}

// An earlier version let agents register such an address.
func TestAgentCannotTurnOffAFloatingAddress(t *testing.T) {
	t.Parallel()
	web := service("web", 1, 80, wants(sharedAddress), has(80, sharedAddress))
	onNodes := service("on-nodes", 0, 80, has(80, "10.0.0.1"))
	v := subnetWith(t, web, onNodes)
	claiming := node("claiming", "InternalIP="+sharedAddress)
	v.nodes = append(v.nodes, claiming, node("one", "InternalIP=10.0.0.1"))
	v.reports = map[string]inUse{"claiming": {}, "one": {}}
	decisions := decide(v)
	if got := candidatesOf(v.floatingAddresses(decisions, nil)); got != "a b c" {
		t.Errorf("the candidates are %q", got)
	}
	if got := decisions[onNodes].addresses; !slices.Equal(got, []string{"10.0.0.1"}) {
		t.Errorf("the Service on the addresses of the nodes got %q", got)
	}

	labelled(claiming, labels.ControlPlane, "")
	if got := v.floatingAddresses(decide(v), nil); len(got) > 0 {
		t.Errorf("nodes announce the address of a server: %+v", got)
	}
}

func TestServiceDoesNotGetTheAddressOfANode(t *testing.T) {
	t.Parallel()
	web := service("web", 0, 80, wants(sharedAddress))
	v := subnetWith(t, web)
	v.nodes = append(v.nodes, node("owner", "InternalIP="+sharedAddress))
	if d := decide(v)[web]; len(d.addresses) > 0 || !strings.Contains(message(d.conflicts), "node owner") {
		t.Errorf("the decision is %+v", d)
	}
}

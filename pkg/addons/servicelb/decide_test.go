package servicelb

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"

	"github.com/kelp-project/kelp/pkg/node/labels"
)

// node returns a ready node with addresses such as InternalIP=10.0.0.1.
func node(name string, addresses ...string) *corev1.Node {
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{}}}
	for _, a := range addresses {
		kind, address, _ := strings.Cut(a, "=")
		n.Status.Addresses = append(n.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeAddressType(kind), Address: address})
	}
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	return n
}

func labelled(n *corev1.Node, label, value string) *corev1.Node {
	n.Labels[label] = value
	return n
}

// service returns a Service with a port. The lowest age is the oldest.
func service(name string, age int, port int32, change ...func(*corev1.Service)) *corev1.Service {
	s := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{
			Name: name, Namespace: "shop", UID: types.UID("uid of " + name),
			CreationTimestamp: metav1.NewTime(time.Unix(int64(1000+age), 0)),
		},
		Spec: corev1.ServiceSpec{
			Type: corev1.ServiceTypeLoadBalancer, IPFamilies: []corev1.IPFamily{corev1.IPv4Protocol},
			Ports: []corev1.ServicePort{{Port: port}},
		},
	}
	for _, c := range change {
		c(s)
	}
	return s
}

func dual(s *corev1.Service) {
	s.Spec.IPFamilies = []corev1.IPFamily{corev1.IPv4Protocol, corev1.IPv6Protocol}
}
func local(s *corev1.Service) {
	s.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal
}
func udp(s *corev1.Service) { s.Spec.Ports[0].Protocol = corev1.ProtocolUDP }
func class(name string) func(*corev1.Service) {
	return func(s *corev1.Service) { s.Spec.LoadBalancerClass = &name }
}
func nodePort(port int32) func(*corev1.Service) {
	return func(s *corev1.Service) { s.Spec.Ports[0].NodePort = port }
}

// has adds addresses for a port to the status.
func has(port int32, addresses ...string) func(*corev1.Service) {
	return func(s *corev1.Service) {
		for _, a := range addresses {
			s.Status.LoadBalancer.Ingress = append(s.Status.LoadBalancer.Ingress, corev1.LoadBalancerIngress{IP: a, Ports: []corev1.PortStatus{{Port: port, Protocol: corev1.ProtocolTCP}}})
		}
	}
}

// wants requests a load balancer address.
func wants(address string) func(*corev1.Service) {
	return func(s *corev1.Service) {
		s.Spec.LoadBalancerIP = address
	}
}

// own requests an address that only Services with the same value share.
func own(group string) func(*corev1.Service) {
	return func(s *corev1.Service) { s.Annotations = map[string]string{OwnAddress: group} }
}
func leaving(s *corev1.Service) { s.DeletionTimestamp = &metav1.Time{Time: time.Unix(2000, 0)} }

func notReady(n *corev1.Node) *corev1.Node {
	n.Status.Conditions[0].Status = corev1.ConditionFalse
	return n
}

func excluded(n *corev1.Node) *corev1.Node {
	n.Labels[corev1.LabelNodeExcludeBalancers] = ""
	return n
}

// readyOn returns a slice with a ready endpoint on the first node and an unready one on the second.
func readyOn(ready, unready string) func(string, string) []*discoveryv1.EndpointSlice {
	yes, no := true, false
	return func(string, string) []*discoveryv1.EndpointSlice {
		return []*discoveryv1.EndpointSlice{{Endpoints: []discoveryv1.Endpoint{
			{NodeName: &ready, Conditions: discoveryv1.EndpointConditions{Ready: &yes}},
			{NodeName: &unready, Conditions: discoveryv1.EndpointConditions{Ready: &no}},
		}}}
	}
}

func TestDecide(t *testing.T) {
	t.Parallel()
	one, two := node("one", "InternalIP=10.0.0.1"), node("two", "InternalIP=10.0.0.2")
	nodes := []*corev1.Node{one, two}
	free := map[string]inUse{"one": {}, "two": {}}
	tcp := func(port int32, by string) inUse { return inUse{{port, corev1.ProtocolTCP}: by} }
	for name, tc := range map[string]struct {
		view view
		want []string // name: addresses, conflict, nodes without a report
	}{
		"all ready nodes": {
			view{services: []*corev1.Service{service("web", 0, 80)}, nodes: []*corev1.Node{two, one, notReady(node("three", "InternalIP=10.0.0.3"))}},
			[]string{"web: 10.0.0.1 10.0.0.2"},
		},
		"external addresses of servers and permitted agents": {
			view{services: []*corev1.Service{service("web", 0, 80)}, nodes: []*corev1.Node{
				labelled(node("one", "InternalIP=10.0.0.1", "ExternalIP=203.0.113.1", "Hostname=one"), labels.ControlPlane, ""),
				labelled(node("two", "InternalIP=10.0.0.2", "ExternalIP=203.0.113.2"), ExternalIPLabel, "allowed"),
			}},
			[]string{"web: 10.0.0.1 10.0.0.2 203.0.113.1 203.0.113.2"},
		},
		"no external addresses of other agents": {
			view{services: []*corev1.Service{service("web", 0, 80)}, nodes: []*corev1.Node{node("one", "InternalIP=10.0.0.1", "ExternalIP=203.0.113.1")}},
			[]string{"web: 10.0.0.1"},
		},
		"both families": {
			view{services: []*corev1.Service{service("web", 0, 80, dual), service("four", 1, 81)}, nodes: []*corev1.Node{node("one", "InternalIP=10.0.0.1", "InternalIP=fd00::1")}},
			[]string{"four: 10.0.0.1", "web: 10.0.0.1 fd00::1"},
		},
		"no excluded nodes": {
			view{services: []*corev1.Service{service("web", 0, 80)}, nodes: []*corev1.Node{one, excluded(node("two", "InternalIP=10.0.0.2"))}},
			[]string{"web: 10.0.0.1"},
		},
		"only nodes with a ready endpoint where traffic stays local": {
			view{services: []*corev1.Service{service("web", 0, 80, local)}, nodes: nodes, slices: readyOn("two", "one")},
			[]string{"web: 10.0.0.2"},
		},
		"the older Service gets a port": {
			view{services: []*corev1.Service{service("new", 2, 80), service("old", 1, 80), service("other", 3, 81)}, nodes: []*corev1.Node{one}},
			[]string{"new: port 80/TCP is used by service shop/old", "old: 10.0.0.1", "other: 10.0.0.1"},
		},
		"a Service keeps its port when an older one wants it": {
			view{services: []*corev1.Service{service("new", 2, 80, has(80, "10.0.0.1")), service("old", 1, 80)}, nodes: []*corev1.Node{one}},
			[]string{"new: 10.0.0.1", "old: port 80/TCP is used by service shop/new"},
		},
		"a port is free when its Service is being deleted": {
			view{services: []*corev1.Service{service("new", 2, 80), service("old", 1, 80, leaving, has(80, "10.0.0.1"))}, nodes: []*corev1.Node{one}},
			[]string{"new: 10.0.0.1", "old: "},
		},
		"TCP and UDP are two ports": {
			view{services: []*corev1.Service{service("new", 2, 53), service("old", 1, 53, udp)}, nodes: []*corev1.Node{one}},
			[]string{"new: 10.0.0.1", "old: 10.0.0.1"},
		},
		"no reserved port": {
			view{services: []*corev1.Service{service("api", 0, 6443)}, nodes: nodes, reserved: tcp(6443, "kelp (API server)")},
			[]string{"api: port 6443/TCP is used by kelp (API server)"},
		},
		"no node port but its own": {
			view{services: []*corev1.Service{service("mine", 0, 30080, nodePort(30080)), service("thief", 1, 30081, nodePort(30082))}, nodes: nodes},
			[]string{"mine: 10.0.0.1 10.0.0.2", "thief: port 30081/TCP is in the node port range 30000-32767, and the service's nodePort is not 30081"},
		},
		"its own node port has the same protocol": {
			view{services: []*corev1.Service{service("mixed", 0, 30080, func(s *corev1.Service) {
				s.Spec.Ports = append(s.Spec.Ports, corev1.ServicePort{Port: 53, NodePort: 30080, Protocol: corev1.ProtocolUDP})
			})}, nodes: nodes},
			[]string{"mixed: port 30080/TCP is in the node port range 30000-32767, and the service's nodePort is not 30080"},
		},
		"no port of a process, on that node": {
			view{services: []*corev1.Service{service("web", 0, 80)}, nodes: nodes, reports: map[string]inUse{"one": tcp(80, "a process"), "two": tcp(81, "a process")}},
			[]string{"web: 10.0.0.2 port 80/TCP is used by a process on node one"},
		},
		"no address without a report": {
			view{services: []*corev1.Service{service("web", 0, 80)}, nodes: nodes, reports: map[string]inUse{"two": {}}},
			[]string{"web: 10.0.0.2 unknown one"},
		},
		"no address that another node has, too, with the port in use": {
			view{services: []*corev1.Service{service("web", 0, 80)}, nodes: []*corev1.Node{one, node("two", "InternalIP=10.0.0.1")}, reports: map[string]inUse{"one": tcp(80, "a process"), "two": {}}},
			[]string{"web: port 80/TCP is used by a process on node one"},
		},
		"a Service keeps its port when a process wants it later": {
			view{services: []*corev1.Service{service("web", 0, 80, has(80, "10.0.0.1"))}, nodes: []*corev1.Node{one}, reports: map[string]inUse{"one": tcp(80, "a process")}},
			[]string{"web: 10.0.0.1"},
		},
		"a Service does not keep its address for another port": {
			view{services: []*corev1.Service{service("web", 0, 22, has(80, "10.0.0.1"))}, nodes: []*corev1.Node{one}, reports: map[string]inUse{"one": tcp(22, "a process")}},
			[]string{"web: port 22/TCP is used by a process on node one"},
		},
		"only Services of this controller": {
			view{services: []*corev1.Service{service("mine", 0, 80, class(Class))}, nodes: []*corev1.Node{one}},
			[]string{"mine: 10.0.0.1"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if tc.view.reports == nil {
				tc.view.reports = free
			}
			tc.view.nodePorts = config.Default().Network.ServiceNodePortRange
			var got []string
			for s, d := range decide(tc.view) {
				text, _, _ := strings.Cut(message(d.conflicts), ". ")
				parts := slices.DeleteFunc([]string{strings.Join(d.addresses, " "), text}, func(s string) bool { return s == "" })
				if len(d.unknown) > 0 {
					parts = append(parts, "unknown", strings.Join(d.unknown, " "))
				}
				got = append(got, s.Name+": "+strings.Join(parts, " "))
			}
			slices.Sort(got)
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestOnlyServicesOfItsClassAreServed(t *testing.T) {
	t.Parallel()
	plain := func(s *corev1.Service) { s.Spec.Type = corev1.ServiceTypeClusterIP }
	for s, want := range map[*corev1.Service]bool{
		service("any", 0, 80): true, service("mine", 0, 80, class(Class)): true,
		service("theirs", 0, 80, class("metallb")): false, service("plain", 0, 80, plain): false,
	} {
		if got := apis.SelectsServiceLB(s); got != want {
			t.Errorf("service %s is served: %v, want %v", s.Name, got, want)
		}
	}
}

func TestMessageNamesAFewNodes(t *testing.T) {
	t.Parallel()
	var conflicts []conflict
	for _, n := range []string{"e", "d", "c", "b", "a", "a"} {
		conflicts = append(conflicts, conflict{Port{22, corev1.ProtocolTCP}, "is used by a process", n})
	}
	want := "port 22/TCP is used by a process on nodes a, b, c and 2 others. Choose another port, or free this one: the service then gets the address"
	if got := message(conflicts); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

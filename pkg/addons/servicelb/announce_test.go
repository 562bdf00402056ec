package servicelb

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/config"
)

// inSubnet adds the report of a node that can announce 192.0.2.8/30.
func inSubnet(n *corev1.Node) *corev1.Node {
	metav1.SetMetaDataAnnotation(&n.ObjectMeta, "kelp.io/floating-addresses", `{"ranges":["192.0.2.8/30"],"macs":["02:00:00:00:00:01"]}`)
	return n
}

func annotated(name, value string) func(*corev1.Service) {
	return func(s *corev1.Service) { metav1.SetMetaDataAnnotation(&s.ObjectMeta, name, value) }
}

func TestCandidatesOfFloatingAddresses(t *testing.T) {
	t.Parallel()
	web := service("web", 0, 80, wants("192.0.2.8"))
	both := []*corev1.Node{inSubnet(node("one")), inSubnet(node("two"))}
	for name, c := range map[string]struct {
		nodes    []*corev1.Node
		services []*corev1.Service
		want     []string
	}{
		"are ready nodes in the subnet": {
			append([]*corev1.Node{node("elsewhere"), notReady(inSubnet(node("down"))), excluded(inSubnet(node("excluded")))}, both...),
			[]*corev1.Service{web}, []string{"192.0.2.8 [shop/web] [{TCP 80}] [one two]"},
		},
		"have a ready endpoint for local traffic": {
			both, []*corev1.Service{service("web", 0, 80, wants("192.0.2.8"), local)}, []string{"192.0.2.8 [shop/web] [{TCP 80}] [two]"},
		},
		"serve all Services of the address": {
			both, []*corev1.Service{web, service("dns", 1, 53, wants("192.0.2.8"), local, udp)}, []string{"192.0.2.8 [shop/dns shop/web] [{UDP 53} {TCP 80}] [two]"},
		},
		"or the most": {
			both[:1], []*corev1.Service{web, service("dns", 1, 53, wants("192.0.2.8"), local, udp)}, []string{"192.0.2.8 [shop/dns shop/web] [{UDP 53} {TCP 80}] [one]"},
		},
		"can be missing, so that the holder keeps the address": {
			[]*corev1.Node{notReady(inSubnet(node("down")))}, []*corev1.Service{web}, []string{"192.0.2.8 [shop/web] [{TCP 80}] []"},
		},
		"do not exist for routed addresses":  {both, []*corev1.Service{service("web", 0, 80, wants("198.51.100.1"))}, nil},
		"nor for the address of a node":      {append([]*corev1.Node{node("owner", "InternalIP=192.0.2.8")}, both...), []*corev1.Service{web}, nil},
		"nor for a Service that was deleted": {both, []*corev1.Service{service("web", 0, 80, wants("192.0.2.8"), leaving)}, nil},
	} {
		v := view{
			services: c.services, nodes: c.nodes, addresses: ranges(t, "192.0.2.8/30", "198.51.100.1"), slices: readyOn("two", "one"),
			nodePorts: config.Default().Network.ServiceNodePortRange,
		}
		var got []string
		for _, a := range v.floatingAddresses(decide(v), nil) {
			var nodes []string
			for _, candidate := range a.Candidates {
				nodes = append(nodes, candidate.Node)
			}
			slices.Sort(nodes)
			got = append(got, fmt.Sprint(a.IP, a.Services, a.Ports, nodes))
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("candidates %s: %s", name, diff)
		}
	}
}

func TestServicesRequestAddressesLikeFromOtherLoadBalancers(t *testing.T) {
	t.Parallel()
	for want, s := range map[string]*corev1.Service{
		"192.0.2.9":             service("a", 0, 80, annotated("metallb.universe.tf/loadBalancerIPs", "192.0.2.9")),
		"192.0.2.9 2001:db8::9": service("a", 0, 80, annotated("metallb.io/loadBalancerIPs", "2001:db8::9, 192.0.2.9"), dual),
		"192.0.2.10":            service("a", 0, 80, annotated("kube-vip.io/loadbalancerIPs", "192.0.2.10,2001:db8::9"), wants("192.0.2.9")),
		"192.0.2.11":            service("a", 0, 80, annotated("kube-vip.io/loadbalancerIPs", "0.0.0.0,what"), wants("192.0.2.11")),
	} {
		follower := service("b", 1, 81)
		follower.Spec.IPFamilies = s.Spec.IPFamilies
		CopyRequest(follower, s)
		for s, d := range decide(view{services: []*corev1.Service{s, follower}, addresses: ranges(t, "192.0.2.8/30", "2001:db8::/64")}) {
			if got := strings.Join(d.addresses, " "); got != want {
				t.Errorf("%s with %v got %q, want %q", s.Name, s.Annotations, got, want)
			}
		}
	}
}

package paths

import (
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/apis/names"
)

// maxPeers is how many other nodes a node tries.
const maxPeers = 3

// service is a Service that pods need.
type service struct {
	types.NamespacedName
	title     string
	component string // in components.disable
	protocol  string
	local     bool // visitors need the pod on this node
}

var (
	api     = service{NamespacedName: types.NamespacedName{Namespace: "default", Name: "kubernetes"}, title: "the API", protocol: "tcp"}
	dns     = service{NamespacedName: types.NamespacedName{Namespace: "kube-system", Name: "kube-dns"}, title: "DNS", component: "coredns", protocol: "udp"}
	gateway = service{NamespacedName: types.NamespacedName{Namespace: "kelp-gateway", Name: names.Gateway}, title: "the gateway", component: names.Gateway, protocol: "tcp", local: true}
)

// target is a port of a Service in one IP family.
type target struct {
	address        netip.AddrPort // invalid if the Service lacks the port or the family
	ready, unready []netip.AddrPort
}

// target returns the first port with the protocol, without endpoints that end or are on dead nodes.
func (s service) target(o *corev1.Service, list []*discoveryv1.EndpointSlice, is4 bool, dead func(node string) bool) (t target) {
	i := slices.IndexFunc(o.Spec.Ports, func(p corev1.ServicePort) bool { return strings.EqualFold(string(p.Protocol), s.protocol) })
	if i < 0 {
		return t
	}
	t.address = netip.AddrPortFrom(inFamily(o.Spec.ClusterIPs, is4), uint16(o.Spec.Ports[i].Port))
	for _, slice := range list {
		at := slices.IndexFunc(slice.Ports, func(p discoveryv1.EndpointPort) bool { return ptr.Deref(p.Name, "") == o.Spec.Ports[i].Name })
		if at < 0 {
			continue
		}
		for _, e := range slice.Endpoints {
			a := netip.AddrPortFrom(inFamily(e.Addresses, is4), uint16(ptr.Deref(slice.Ports[at].Port, 0)))
			switch {
			case !a.IsValid(), ptr.Deref(e.Conditions.Terminating, false), e.NodeName != nil && dead(*e.NodeName):
			case ptr.Deref(e.Conditions.Ready, true):
				t.ready = append(t.ready, a)
			default:
				t.unready = append(t.unready, a)
			}
		}
	}
	return t
}

// within returns the target with only the endpoints in a pod CIDR.
func (t target) within(cidr netip.Prefix) target {
	outside := func(a netip.AddrPort) bool { return !cidr.Contains(a.Addr()) }
	return target{t.address, slices.DeleteFunc(slices.Clone(t.ready), outside), slices.DeleteFunc(slices.Clone(t.unready), outside)}
}

func inFamily(addresses []string, is4 bool) netip.Addr {
	for _, text := range addresses {
		if a, err := netip.ParseAddr(text); err == nil && a.Is4() == is4 {
			return a
		}
	}
	return netip.Addr{}
}

// peer is another node in one IP family.
type peer struct {
	name, version string
	pods          netip.Prefix
	kubelet       netip.AddrPort // at the address that the pod network uses
}

// peersOf returns the other nodes that have a pod network. Those whose names follow the own one come
// first, so that all nodes get the same number of probes.
func peersOf(nodes []*corev1.Node, own string, is4 bool) (list []peer) {
	const publicIP = "flannel.alpha.coreos.com/public-ip"
	for _, n := range nodes {
		a := inFamily([]string{n.Annotations[publicIP], n.Annotations[publicIP+"v6"]}, is4)
		for _, text := range n.Spec.PodCIDRs {
			if pods, err := netip.ParsePrefix(text); err == nil && pods.Addr().Is4() == is4 && a.IsGlobalUnicast() && n.Name != own {
				list = append(list, peer{n.Name, n.Status.NodeInfo.KubeletVersion, pods, netip.AddrPortFrom(a, uint16(n.Status.DaemonEndpoints.KubeletEndpoint.Port))})
			}
		}
	}
	slices.SortFunc(list, func(a, b peer) int { return strings.Compare(a.name, b.name) })
	next := max(0, slices.IndexFunc(list, func(p peer) bool { return p.name > own }))
	return slices.Concat(list[next:], list[:next])
}

// choose returns the peers to try. Another version may lack the pod that answers.
func choose(all []peer, version string, dead func(node string) bool) []peer {
	return firstFew(slices.DeleteFunc(slices.Clone(all), func(p peer) bool { return p.version != version || dead(p.name) }), maxPeers)
}

func firstFew[T any](list []T, n int) []T { return list[:min(len(list), n)] }

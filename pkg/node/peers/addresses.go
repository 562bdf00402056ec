package peers

import (
	"cmp"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// setPeers sets the nodes of the cluster, and returns how many are probed.
func (p *Prober) setPeers(nodes []*corev1.Node) int {
	places := map[string]place{}
	byName := map[string]*corev1.Node{}
	for _, n := range nodes {
		byName[n.Name] = n
		a := p.addressOf(n, corev1.NodeInternalIP)
		if p.opts.UseExternalIPs {
			a = cmp.Or(p.addressOf(n, corev1.NodeExternalIP), a)
		}
		if a.IsValid() && n.Name != p.opts.Node {
			port := uint16(cmp.Or(n.Status.DaemonEndpoints.KubeletEndpoint.Port, nodefacts.KubeletPort))
			places[n.Name] = place{address: netip.AddrPortFrom(a, port), pods: p.podCIDROf(n)}
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.nodes = byName
	p.table.setPeers(places)
	return len(places)
}

// addressOf returns an address of a Node that can be probed, or the zero value.
func (p *Prober) addressOf(n *corev1.Node, kind corev1.NodeAddressType) netip.Addr {
	for _, listed := range n.Status.Addresses {
		a, _ := netip.ParseAddr(listed.Address)
		if listed.Type == kind && a.IsGlobalUnicast() && a.Is6() == p.opts.IPv6 {
			return a
		}
	}
	return netip.Addr{}
}

// podCIDROf returns the pod CIDR of a Node in the family that is probed, or the zero value.
func (p *Prober) podCIDROf(n *corev1.Node) netip.Prefix {
	for _, text := range n.Spec.PodCIDRs {
		if cidr, err := netip.ParsePrefix(text); err == nil && cidr.Addr().Is6() == p.opts.IPv6 {
			return cidr
		}
	}
	return netip.Prefix{}
}

// InPodCIDR reports whether an address is in one of the pod CIDRs of a node.
func (p *Prober) InPodCIDR(node string, address netip.Addr) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := p.nodes[node]
	return n != nil && slices.ContainsFunc(n.Spec.PodCIDRs, func(text string) bool {
		cidr, err := netip.ParsePrefix(text)
		return err == nil && cidr.Contains(address)
	})
}

// UsePods sets the source of the pods that are probed, which lists those of kelp first. Call it before Run.
func (p *Prober) UsePods(on func(node string) []Pod) { p.table.podsOf = on }

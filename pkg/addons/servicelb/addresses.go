package servicelb

import (
	"net/netip"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/node/labels"
)

// nodesFor returns the nodes that accept connections for a Service.
func (v view) nodesFor(s *corev1.Service) []*corev1.Node {
	local := map[string]bool{} // nodes with a ready endpoint
	if s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal {
		for _, slice := range v.slices(s.Namespace, s.Name) {
			for _, e := range slice.Endpoints {
				if e.NodeName != nil && (e.Conditions.Ready == nil || *e.Conditions.Ready) {
					local[*e.NodeName] = true
				}
			}
		}
	}
	var nodes []*corev1.Node
	for _, n := range v.nodes {
		reachesPods := local[n.Name] || s.Spec.ExternalTrafficPolicy != corev1.ServiceExternalTrafficPolicyLocal
		if nodefacts.ServesLoadBalancers(n) && reachesPods {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// ExternalIPLabel permits kelp to publish the external addresses of an agent. kube-proxy on all nodes
// redirects connections to the addresses of a Service, and an agent can claim any external address.
// A kubelet cannot set labels with this prefix.
const ExternalIPLabel = "node-restriction.kubernetes.io/external-ip"

func isServer(n *corev1.Node) bool {
	_, server := n.Labels[labels.ControlPlane]
	return server
}

func mayPublishExternalIPs(n *corev1.Node) bool {
	return isServer(n) || n.Labels[ExternalIPLabel] == "allowed"
}

// addressesOf returns the external addresses of a node, then the internal ones. kube-proxy needs
// both: behind a router that translates addresses, packets arrive with the internal address.
func addressesOf(n *corev1.Node, families []corev1.IPFamily) []netip.Addr {
	var all []netip.Addr
	for _, family := range families {
		for _, kind := range []corev1.NodeAddressType{corev1.NodeExternalIP, corev1.NodeInternalIP} {
			if kind == corev1.NodeExternalIP && !mayPublishExternalIPs(n) {
				continue
			}
			for _, a := range n.Status.Addresses {
				ip, err := netip.ParseAddr(a.Address)
				if err == nil && a.Type == kind && ip.Is4() == (family == corev1.IPv4Protocol) {
					all = append(all, ip)
				}
			}
		}
	}
	return all
}

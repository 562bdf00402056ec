package servicelb

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/node/floating"
)

// ShareAddressWith is an annotation of the first Service of a floating address. It lists the other
// namespaces whose Services can limit the address to the nodes that have their pods.
const ShareAddressWith = "kelp.io/share-address-with"

func nameOf(s *corev1.Service) string { return s.Namespace + "/" + s.Name }

// bySeniority sorts the Services of an address: its owner, those that had it before, and the oldest.
// Age alone is not enough, because an old Service can request another address at any time.
func bySeniority(services []*corev1.Service, before floating.Address) []*corev1.Service {
	rank := func(s *corev1.Service) int {
		switch {
		case nameOf(s) == before.Owner:
			return 0
		case slices.Contains(before.Services, nameOf(s)):
			return 1
		}
		return 2
	}
	return slices.SortedFunc(slices.Values(services), func(a, b *corev1.Service) int {
		return cmp.Or(rank(a)-rank(b), byAge(a, b))
	})
}

// consents reports whether a Service lets another one reduce the candidates of their address.
func consents(first, later *corev1.Service) bool {
	listed := func(namespace string) bool { return strings.TrimSpace(namespace) == later.Namespace }
	return first.Namespace == later.Namespace || slices.ContainsFunc(strings.Split(first.Annotations[ShareAddressWith], ","), listed)
}

// servingNodes returns the nodes in the subnet of an address that accept connections for a Service.
func (v view) servingNodes(ip netip.Addr, s *corev1.Service, reports map[string]floating.Report) map[string]bool {
	nodes := map[string]bool{}
	for _, n := range v.nodesFor(s) {
		if reports[n.Name].Reaches(ip) {
			nodes[n.Name] = true
		}
	}
	return nodes
}

// eligibleFor returns the nodes that can have an address: those that serve its first Service with any
// nodes. A later one reduces them only with the consent of that Service, and never to none.
func (v view) eligibleFor(ip netip.Addr, services []*corev1.Service, reports map[string]floating.Report) []floating.Candidate {
	var first *corev1.Service
	var eligible []floating.Candidate
	for _, s := range services {
		serving := v.servingNodes(ip, s, reports)
		serves := func(c floating.Candidate) bool { return serving[c.Node] }
		switch {
		case len(eligible) == 0:
			first = s
			for node := range serving {
				eligible = append(eligible, floating.Candidate{Node: node, MACs: reports[node].MACs})
			}
		case consents(first, s) && slices.ContainsFunc(eligible, serves):
			eligible = slices.DeleteFunc(eligible, func(c floating.Candidate) bool { return !serves(c) })
		}
	}
	return eligible
}

// reportUnserved adds a conflict to each Service whose address can be on a node without its pods. It
// keeps the address, which works whenever it is on another node.
func (v view) reportUnserved(addresses []floating.Address, decisions map[*corev1.Service]decision) {
	shared := map[string]floating.Address{}
	for _, a := range addresses {
		if len(a.Services) > 1 {
			shared[a.IP.String()] = a
		}
	}
	for s, d := range decisions {
		for _, ip := range d.addresses {
			a, found := shared[ip]
			if !found || !v.missesCandidate(s, a) {
				continue
			}
			d.conflicts = append(d.conflicts, conflict{why: fmt.Sprintf(
				"service %s had the address %s first, and it can be on a node without a ready pod of this service. "+
					"Use another address or externalTrafficPolicy: Cluster, or run pods on the same nodes and list this namespace in the annotation %s of that service",
				a.Owner, ip, ShareAddressWith)})
			d.unserved = true
			decisions[s] = d
		}
	}
}

// missesCandidate reports whether a Service has nodes, but not all candidates of its address.
func (v view) missesCandidate(s *corev1.Service, a floating.Address) bool {
	if nameOf(s) == a.Owner {
		return false
	}
	nodes := v.nodesFor(s)
	return len(nodes) > 0 && slices.ContainsFunc(a.Candidates, func(c floating.Candidate) bool {
		return !slices.ContainsFunc(nodes, func(n *corev1.Node) bool { return n.Name == c.Node })
	})
}

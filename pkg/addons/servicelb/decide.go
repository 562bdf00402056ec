package servicelb

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
)

const usedBy = "is used by "

// Class is the loadBalancerClass that selects this controller by name.
const Class = apis.ServiceLBClass

// view is the state of the cluster that decide needs.
type view struct {
	services []*corev1.Service // without those of other controllers
	nodes    []*corev1.Node
	// slices returns the EndpointSlices of a Service.
	slices func(namespace, service string) []*discoveryv1.EndpointSlice
	// reserved contains ports that no Service can have.
	reserved inUse
	// nodePorts is the range of node ports.
	nodePorts config.PortRange
	// allocated contains the node ports of all Services, also of those with the type NodePort.
	allocated inUse
	// addresses are those that Services can have besides the nodes' addresses.
	addresses []config.AddressRange
	// reports contains the ports in use by node. A Service gets no address of a node without a
	// report.
	reports map[string]inUse
	// listening contains the ports of the reports on which processes listen.
	listening map[string][]Port
	// settled contains the addresses of Services that have those of all these nodes.
	settled map[*corev1.Service][]string
}

// decision is the result for a Service.
type decision struct {
	addresses []string
	conflicts []conflict
	unknown   []string // nodes without a report
	unserved  bool     // the conflict is that its address can be on a node without its pods
	waited    waits    // also those of earlier decisions

	refused  []netip.Addr // addresses of the pool that it requests, and does not get because of the conflicts
	reserved []netip.Addr // addresses of the pool that it had before the conflicts, and gets back after them
	ignored  string       // why the pool cannot serve its request, with the fix

	sharesPorts bool // the conflicts are with Services that have the same value of OwnAddress
}

// decide assigns addresses to Services. A Service keeps its addresses and ports, unless a process listens
// on a port for which it had to wait. Of the others, the oldest Service has priority. A Service that
// cannot have its ports on the nodes gets an address of the pool.
func decide(v view) map[*corev1.Service]decision {
	ranks := make(map[*corev1.Service]int, len(v.services))
	for _, s := range v.services {
		ranks[s] = rank(s)
	}
	services := slices.SortedFunc(slices.Values(v.services), func(a, b *corev1.Service) int {
		return cmp.Or(ranks[a]-ranks[b], byAge(a, b))
	})
	owners := inUse{}
	maps.Copy(owners, v.reserved)
	more := newPool(v)
	for _, s := range services {
		more.hold(s)
	}
	decisions := map[*corev1.Service]decision{}
	for _, s := range services {
		if s.DeletionTimestamp != nil {
			decisions[s] = decision{}
			continue
		}
		if d, decided := more.place(s); decided {
			decisions[s] = d
			continue
		}
		d := decision{conflicts: v.conflictsEverywhere(s, owners)}
		possible := len(d.conflicts) == 0
		if possible {
			d = v.place(s)
		}
		if len(d.conflicts) > 0 && len(d.addresses)+len(d.unknown) == 0 {
			if other := more.claim(s, more.free(s)); len(other.addresses) > 0 {
				decisions[s] = other
				continue
			}
		}
		if possible {
			owners.claim(s)
		}
		decisions[s] = d
	}
	for s, d := range decisions {
		d.ignored = more.whyIgnored(s)
		d.waited = v.waitsAfter(s, d.conflicts)
		if len(d.addresses) == 0 && len(d.conflicts) > 0 {
			d.reserved = more.owned(s)
		}
		decisions[s] = d
	}
	return decisions
}

// byAge orders Services, the oldest first.
func byAge(a, b *corev1.Service) int {
	return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
}

// rank returns 0 for a Service that already has an address, and 1 for others.
func rank(s *corev1.Service) int {
	if slices.ContainsFunc(s.Status.LoadBalancer.Ingress, func(i corev1.LoadBalancerIngress) bool { return covers(i, s) }) {
		return 0
	}
	return 1
}

// covers reports whether an address was assigned for all current ports of a Service.
func covers(i corev1.LoadBalancerIngress, s *corev1.Service) bool {
	return !slices.ContainsFunc(portsOf(s), func(p Port) bool {
		return !slices.ContainsFunc(i.Ports, func(have corev1.PortStatus) bool { return have.Port == p.Number && have.Protocol == p.Protocol })
	})
}

// conflictsEverywhere returns the ports that the Service cannot have on any node.
func (v view) conflictsEverywhere(s *corev1.Service, owners inUse) []conflict {
	var conflicts []conflict
	for _, p := range portsOf(s) {
		inRange := int32(v.nodePorts.First) <= p.Number && p.Number <= int32(v.nodePorts.Last)
		own := slices.ContainsFunc(s.Spec.Ports, func(o corev1.ServicePort) bool {
			return Port{o.NodePort, cmp.Or(o.Protocol, corev1.ProtocolTCP)} == p
		})
		if by, taken := owners[p]; taken {
			conflicts = append(conflicts, conflict{port: p, why: usedBy + by})
		} else if inRange && !own {
			conflicts = append(conflicts, conflict{port: p, why: fmt.Sprintf("is in the node port range %s, and the service's nodePort is not %d", v.nodePorts, p.Number)})
		}
	}
	return conflicts
}

// place returns the addresses of the nodes on which the Service has its ports, or they are free.
func (v view) place(s *corev1.Service) decision {
	if addresses, found := v.settled[s]; found && s.Spec.ExternalTrafficPolicy != corev1.ServiceExternalTrafficPolicyLocal {
		return decision{addresses: addresses}
	}
	var d decision
	var kept, free []netip.Addr
	taken, current := map[netip.Addr]bool{}, currentAddresses(s)
	waited := waitsOf(s)
	for _, n := range v.nodesFor(s) {
		conflicts, known := v.conflictsOn(n.Name, s)
		yields := v.yields(waited, n.Name)
		if !known && waited.anyOn(n.Name) {
			d.unknown = append(d.unknown, n.Name) // the Service keeps its addresses until the node responds
		}
		for _, address := range addressesOf(n, s.Spec.IPFamilies) {
			switch {
			case v.inPool(address): // the Service would count as one with an address of its own
			case current[address] && !yields:
				kept = append(kept, address)
			case !known:
				d.unknown = append(d.unknown, n.Name)
				taken[address] = true
			case len(conflicts) > 0:
				d.conflicts = append(d.conflicts, conflicts...)
				taken[address] = true
			default:
				free = append(free, address)
			}
		}
	}
	// If several nodes have the same address, the ports must be free on all of them.
	free = slices.DeleteFunc(free, func(a netip.Addr) bool { return taken[a] })
	all := slices.Compact(slices.SortedFunc(slices.Values(append(kept, free...)), netip.Addr.Compare))
	for _, a := range all {
		d.addresses = append(d.addresses, a.String())
	}
	return d
}

// currentAddresses returns the addresses that a Service has for all of its ports.
func currentAddresses(s *corev1.Service) map[netip.Addr]bool {
	current := map[netip.Addr]bool{}
	for _, i := range s.Status.LoadBalancer.Ingress {
		if a, err := netip.ParseAddr(i.IP); err == nil && covers(i, s) {
			current[a] = true
		}
	}
	return current
}

// conflictsOn returns the ports of a Service that are in use on a node. It reports whether they are
// known.
func (v view) conflictsOn(node string, s *corev1.Service) (conflicts []conflict, known bool) {
	report, known := v.reports[node]
	for _, p := range portsOf(s) {
		if by, taken := report[p]; taken {
			conflicts = append(conflicts, conflict{p, usedBy + by, node})
		}
	}
	return conflicts, known
}

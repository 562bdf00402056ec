package floating

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// withHeld returns the report with those of its addresses that the machine has.
func (r Report) withHeld(node string, list []Status) Report {
	for _, s := range list {
		if s.Node == node && r.Reaches(s.Address) {
			r.Held = append(r.Held, s.Address)
		}
		if s.Reported && r.Reaches(s.Address) {
			r.Yielded = append(r.Yielded, s.Address)
		}
	}
	return r
}

// claimants returns the ready nodes that report to have an address. Unlike ARP, these reports also
// arrive from machines that do not hear each other.
func claimants(ip netip.Addr, servers map[string]Report, nodes []corev1.Node) []string {
	var list []string
	for _, n := range nodes {
		if nodefacts.Ready(&n) && slices.Contains(slices.Concat(ReportOf(&n).Held, servers[n.Name].Held), ip) {
			list = append(list, n.Name)
		}
	}
	return list
}

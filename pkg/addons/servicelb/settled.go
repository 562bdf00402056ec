package servicelb

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// settled remembers the Services whose status is complete and correct. Computing their addresses and
// comparing them takes time for each node, and most changes affect one Service.
type settled struct {
	// addresses has an entry for a version of a Service, because the cache has another pointer for each.
	addresses map[*corev1.Service][]string
	offered   []netip.Addr // by the nodes when the entries were added, sorted
}

var bothFamilies = []corev1.IPFamily{corev1.IPv4Protocol, corev1.IPv6Protocol}

// check forgets all Services if the addresses of the nodes have changed.
func (s *settled) check(nodes []*corev1.Node) {
	var offered []netip.Addr
	for _, n := range nodes {
		if nodefacts.ServesLoadBalancers(n) {
			offered = append(offered, addressesOf(n, bothFamilies)...)
		}
	}
	if slices.SortFunc(offered, netip.Addr.Compare); !slices.Equal(offered, s.offered) {
		*s = settled{offered: offered}
	}
}

// complete reports whether a Service waits for nothing, and no process can take a port back from it.
func (d decision) complete() bool { return len(d.conflicts)+len(d.unknown)+len(d.waited) == 0 }

// has reports whether the status of a Service is known to be that of a decision.
func (s settled) has(service *corev1.Service, d decision) bool {
	addresses, found := s.addresses[service]
	return found && d.complete() && slices.Equal(addresses, d.addresses)
}

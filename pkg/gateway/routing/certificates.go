package routing

import (
	"cmp"
	"slices"
	"strings"
)

// RouteCertificate is an entry in the TLS section of an Ingress.
type RouteCertificate struct {
	// Name is one of the listener's Certificates, as long as the user's Secret is valid.
	Name string `json:"name"`
	// Hosts are the names for which the Ingress lists it. Empty is all names of the Ingress.
	Hosts []string `json:"hosts,omitempty"`
}

// NamedHosts returns the names and wildcards that the route has in its rules or for its certificates.
func (r *Route) NamedHosts() []string {
	var names []string
	for _, a := range r.Attachments {
		names = append(names, a.Hostnames...)
	}
	for _, c := range r.Certificates {
		names = append(names, c.Hosts...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// OwnCertificates returns the names of the certificates that a host gets before all others of its
// listener, in groups of falling priority. naming returns the routes whose NamedHosts contain a name.
//
// Only the namespace of the oldest route counts, so a tenant gains nothing by naming another's host.
func OwnCertificates(host string, naming func(name string) []*Route) [][]string {
	_, domain, _ := strings.Cut(host, ".")
	wildcard := "*." + domain
	routes := naming(host)
	if len(routes) == 0 {
		routes = naming(wildcard)
	}
	routes = slices.SortedFunc(slices.Values(routes), func(a, b *Route) int {
		return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	var groups [][]string
	var forOtherHosts []string
	for _, r := range routes {
		if r.Namespace != routes[0].Namespace {
			continue
		}
		var listed []string
		for _, c := range r.Certificates {
			if len(c.Hosts) == 0 || slices.Contains(c.Hosts, host) || slices.Contains(c.Hosts, wildcard) {
				listed = append(listed, c.Name)
			} else {
				forOtherHosts = append(forOtherHosts, c.Name)
			}
		}
		groups = append(groups, listed)
	}
	return append(groups, forOtherHosts)
}

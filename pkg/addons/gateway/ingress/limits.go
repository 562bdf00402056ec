package ingress

import (
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

// Limits of an Ingress. Hosts, paths and annotations multiply, so an Ingress of a megabyte could need
// all memory of a server or of the gateway pods.
const (
	maxRules    = 10000 // more do not fit into a Secret
	maxSources  = 5000  // in lists of addresses
	maxGroups   = 20    // in the target of a path, which can contain the whole path so many times
	maxProblems = 20    // an event has space for few
)

// tooLarge reports whether an Ingress has too many rules, if each host has its own.
func tooLarge(in *networkingv1.Ingress) bool {
	paths, forAny, hosts := 1, 1, len(in.Spec.TLS)
	for _, r := range in.Spec.Rules {
		n := 1
		if r.HTTP != nil {
			n = max(n, len(r.HTTP.Paths))
		}
		paths += n
		if r.Host == "" {
			forAny += n
		}
	}
	for _, t := range in.Spec.TLS {
		hosts += len(t.Hosts)
	}
	names := 1 + strings.Count(in.Annotations[nginxPrefix+"server-alias"], ",")
	return max(hosts, (paths+forAny*hosts)*names) > maxRules
}

// aliases returns the additional host names. An invalid one would prevent certificates.
func (c *compiler) aliases() []string {
	return slices.DeleteFunc(c.list("server-alias"), func(alias string) bool {
		invalid := len(validation.IsDNS1123Subdomain(strings.ToLower(strings.TrimPrefix(alias, "*.")))) > 0
		if invalid {
			c.problemf("server-alias: %q is not a host name", alias)
		}
		return invalid
	})
}

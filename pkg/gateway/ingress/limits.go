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
	maxRules       = 10000  // more do not fit into a Secret
	maxSteps       = 100000 // of all rules
	maxSources     = 5000   // in lists of addresses
	maxGroups      = 20     // in the target of a path, which can contain the whole path so many times
	maxProblemText = 1000
	maxProblems    = 20 // an event has space for few
)

// tooLarge reports whether an Ingress has too many rules.
func tooLarge(in *networkingv1.Ingress) bool { return countRules(in) > maxRules }

// countRules returns how many rules an Ingress has at most, if each host has its own.
func countRules(in *networkingv1.Ingress) int {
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
	locations := strings.Count(in.Annotations[nginxPrefix+"server-snippet"]+in.Annotations[nginxPrefix+"configuration-snippet"], "location")
	paths += locations * (len(in.Spec.Rules) + forAny*hosts)
	names := 1 + strings.Count(in.Annotations[nginxPrefix+"server-alias"], ",")
	return max(hosts, (paths+forAny*hosts)*names)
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

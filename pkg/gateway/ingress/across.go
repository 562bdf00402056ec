package ingress

import (
	"fmt"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// ruleLength returns the default priority of a path in Traefik: the length of its rule.
func ruleLength(host, matcher, path string) int64 {
	rule := fmt.Sprintf("%s(%q)", matcher, path)
	if host != "" {
		rule = fmt.Sprintf("Host(%q) && %s", host, rule)
	}
	return int64(len(rule))
}

// competeWithTraefik gives a rule the priority that it would have in Traefik. In k3s, that serves
// Ingresses without a class, and the API server gives those the class kelp.
func (c *compiler) competeWithTraefik(rule *routing.Rule, priority int64) {
	if c.class.name != nginxClass && c.class.name != traefikClass {
		rule.TraefikPriority = priority
	}
}

// reportSkippedSites reports a route that checks the clients of many hosts, but not those of all sites.
// Ingresses of ingress-nginx had a controller of their own, so Traefik must not take their requests.
func (c *compiler) reportSkippedSites(number int, rule *routing.Rule, alternatives []traefik.Alternative) {
	manyHosts := slices.ContainsFunc(alternatives, func(a traefik.Alternative) bool { return a.Host == "" || strings.HasPrefix(a.Host, "*") })
	if manyHosts && rule.LimitsClients() && c.found.servesNginx() {
		c.problemf("route %d does not limit access to Ingresses of a class like nginx: give them annotations of their own", number)
	}
}

// likeNginx reports whether the gateway serves an Ingress as ingress-nginx does.
func likeNginx(in *networkingv1.Ingress, classes []*networkingv1.IngressClass) bool {
	class, served := source{Ingress: in}.class(classes)
	return served && class.name == nginxClass
}

// anyIngress is the key that a source uses if it depends on the classes of all Ingresses.
const anyIngress = "AnyIngress"

// servesNginx returns the function objects.servesNginx for the compilation of s.
func (r *reconciler) servesNginx(s source) func() bool {
	return func() bool {
		r.uses.note(s.key(), anyIngress)
		classes, _ := r.classes.List(labels.Everything()) // a cache returns no errors
		return slices.ContainsFunc(r.sources[ingressKind].List(), func(o any) bool { return likeNginx(sourceOf(o).Ingress, classes) })
	}
}

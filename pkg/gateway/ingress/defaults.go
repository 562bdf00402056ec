package ingress

import (
	"math"
	"net/http"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// defaultBackend returns the default backend, or nil. Traefik ignores that of an Ingress with rules.
func (c *compiler) defaultBackend() *networkingv1.IngressBackend {
	if c.class.is(traefikClass) && len(c.in.Spec.Rules) > 0 {
		return nil
	}
	return c.in.Spec.DefaultBackend
}

func (c *compiler) hasRuleForAnyHost() bool {
	return slices.ContainsFunc(c.in.Spec.Rules, func(r networkingv1.IngressRule) bool { return r.Host == "" })
}

// catchesAll reports whether the default backend gets requests for any host. In ingress-nginx, that of
// an Ingress with rules gets only those for their hosts.
func (c *compiler) catchesAll() bool {
	return c.defaultBackend() != nil && (!c.class.is(nginxClass) || len(c.in.Spec.Rules) == 0 || c.hasRuleForAnyHost())
}

// addCatchAll adds the default backend for any host, behind the locations that protect its paths.
func (c *compiler) addCatchAll() {
	if c.defaultBackend() != c.in.Spec.DefaultBackend {
		c.problemf("defaultBackend has no effect in an Ingress with rules, as in Traefik")
	}
	if !c.catchesAll() {
		return
	}
	if !c.hasRuleForAnyHost() { // else addHost has added them
		for _, l := range c.locations {
			c.add(l, "")
		}
	}
	c.addDefault("", *c.defaultBackend())
}

// addDefault adds the rule for the requests of a host that no other rule accepts.
func (c *compiler) addDefault(host string, b networkingv1.IngressBackend) {
	rule := c.ruleFor(host)
	if c.class.name == traefikClass || c.ranked() {
		rule.Priority = math.MinInt32
	}
	c.competeWithTraefik(&rule, math.MinInt32)
	if c.class.name == nginxClass && c.redirectAll(&rule) {
		c.add(rule, host)
		return
	}
	if c.paths.vhost != "" && c.class.name == nginxClass {
		rule.Filters = append(rule.Filters, routing.Filter{Rewrite: &routing.Rewrite{Hostname: c.paths.vhost}})
	}
	limitCookie(&rule, "/")
	c.add(rule, host, c.backendFor(b))
}

// addWithoutPaths adds the rule for a host that has no backend. In ingress-nginx, annotations can still
// answer its requests, usually with a redirect.
func (c *compiler) addWithoutPaths(host string) {
	rule := c.ruleFor(host)
	rule.Priority, rule.Status = math.MinInt32, http.StatusNotFound
	if host != "" && (c.redirectAll(&rule) || slices.ContainsFunc(rule.Steps, func(s routing.Step) bool { return s.Respond != nil })) {
		c.add(rule, host)
	}
}

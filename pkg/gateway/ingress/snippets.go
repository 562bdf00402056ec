package ingress

import (
	"errors"
	"net/http"
	"net/netip"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/gateway/ingress/snippet"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// readSnippets returns what the snippets do with all requests, and stores the locations that answer
// by themselves.
func (c *compiler) readSnippets() (all snippet.Scope) {
	onePath := !slices.ContainsFunc(c.in.Spec.Rules, func(r networkingv1.IngressRule) bool { return !onlyRoot(r) })
	for _, name := range []string{"server-snippet", "configuration-snippet"} {
		s := snippet.Translate(c.nginx(name), snippet.Options{OnePath: onePath})
		for _, p := range s.Problems {
			c.problemf("%s: %s", name, p)
		}
		if s.Closed != nil {
			c.closef("%s: %s", name, s.Closed)
		}
		all.Response, all.Rewrite, all.Request = slices.Concat(s.Response, all.Response), append(all.Rewrite, s.Rewrite...), append(all.Request, s.Request...)
		if len(s.Access) > 0 { // as in nginx, those of the inner block replace the others
			all.Access = s.Access
		}
		if c.auth != nil {
			c.auth.CopyHeaders = append(c.auth.CopyHeaders, s.FromAuth...)
		} else if len(s.FromAuth) > 0 {
			c.rejectf("%s: auth_request_set needs auth-url", name)
		}
		for _, l := range s.Locations {
			if len(l.FromAuth) > 0 {
				l.Closed = errors.New("auth_request_set is not supported in a location")
			}
			if l.Closed != nil {
				c.closures = append(c.closures, closure{l.Closed.Error(), nginxPrefix + name})
			}
			if l.Closed != nil || l.Answers() {
				c.locations = append(c.locations, c.ruleOf(l))
				continue
			}
			// It only adds to the paths of the Ingress. A rule could take requests from a protected one.
			all.Response, all.Request = append(l.Limit(l.Response), all.Response...), append(all.Request, l.Limit(l.Request)...)
			all.Rewrite = slices.Concat(all.Rewrite, l.Limit(c.accessSteps(l.Access)), l.Limit(l.Rewrite))
		}
	}
	return all
}

// onlyRoot reports whether a rule has the path / and no other one.
func onlyRoot(r networkingv1.IngressRule) bool {
	return r.HTTP != nil && len(r.HTTP.Paths) == 1 && len(r.HTTP.Paths[0].Path) <= 1 && typeOf(r.HTTP.Paths[0]) != networkingv1.PathTypeExact
}

// ruleOf returns the rule for a location that answers by itself. As in ingress-nginx, it needs no
// authentication.
func (c *compiler) ruleOf(l snippet.Location) routing.Rule {
	rule := routing.Rule{Matches: []routing.Match{{Path: l.Path}}, Priority: l.Priority, Status: http.StatusServiceUnavailable}
	if l.Closed != nil {
		c.failf("requests for the location %s get the status 503: %s", l.Name, l.Closed)
	} else {
		rule.Steps = slices.Concat(l.Response, c.certificate, l.Limit(l.Rewrite), c.accessSteps(l.Access))
	}
	return rule
}

// accessSteps returns the step for the directives allow and deny, if they deny anything.
func (c *compiler) accessSteps(list []snippet.Access) []routing.Step {
	var allowed, denied []netip.Prefix
	for _, a := range append(slices.Clone(list), snippet.Access{Allow: true, Source: "all"}) {
		sources := allAddresses
		if a.Source != "all" {
			p, err := routing.ParseCIDR(a.Source)
			if err != nil {
				c.rejectf("snippet: %s", err)
				return nil
			}
			sources = []netip.Prefix{p}
		}
		for _, p := range sources {
			if a.Allow {
				allowed = append(allowed, without(p, denied)...)
			} else {
				denied = append(denied, p)
			}
		}
		if len(allowed) > maxSources {
			c.rejectf("snippet: the allowed addresses are more than %d networks", maxSources)
			return nil
		}
	}
	switch {
	case len(denied) == 0:
		return nil
	case len(allowed) == 0:
		return []routing.Step{{Respond: &routing.Response{Status: http.StatusForbidden}}}
	}
	return []routing.Step{{AllowedSources: routing.CIDRs(allowed)}}
}

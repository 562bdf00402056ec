package routing

import (
	"net/http"
	"slices"
)

// Guarded returns the route as it is stored. When a cluster of format 2 starts with this version, its
// gateway pods run until they are replaced, and ignore fields that they do not know, such as a login. So a
// rule that needs such a field is stored inside a rule with the status 503.
func (r Route) Guarded() Route {
	r.Rules = slices.Clone(r.Rules)
	for i, rule := range r.Rules {
		needsSteps := slices.ContainsFunc(rule.Steps, func(s Step) bool { return !s.Optional })
		needsConditions := slices.ContainsFunc(rule.Matches, func(m Match) bool { return len(m.Conditions) > 0 })
		if needsSteps || needsConditions || r.Kind == TLSRouteKind {
			r.Rules[i] = Rule{Name: rule.Name, Hostnames: rule.Hostnames, Matches: rule.Matches, Status: http.StatusServiceUnavailable, Format3: &rule}
		}
	}
	return r
}

// Unguard reverses Guarded.
func (r *Route) Unguard() {
	for i, rule := range r.Rules {
		if rule.Format3 != nil {
			r.Rules[i] = *rule.Format3
		}
	}
}

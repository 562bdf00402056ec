package table

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// traefikPriority returns the priority with which a match competes with the rules of Traefik, or 0 if it
// does not.
func (m *Match) traefikPriority() int64 {
	if m.Route.AcrossHosts {
		return m.priority()
	}
	return m.Route.Rules[m.rule].TraefikPriority
}

// addAcross collects the rules of Traefik for a hostname and for all wider ones, if they compete with
// other rules there. On a host with only rules of Traefik, the matches contain them already.
func (b *portBuilder) addAcross(h *Host, name string) {
	hasOthers := slices.ContainsFunc(h.matches, func(m Match) bool { return !m.Route.AcrossHosts })
	competes := slices.ContainsFunc(h.matches, func(m Match) bool { return m.traefikPriority() != 0 })
	if !hasOthers || !competes {
		return
	}
	for wider := range widening(name) {
		for _, c := range b.attached[wider] {
			ranked := c.route.AcrossHosts && c.route.Rules[c.rule].Priority != 0
			if ranked && slices.Contains(h.Listeners, c.listener) {
				h.across = c.appendTo(h.across)
				h.ChecksClients = h.ChecksClients || c.checksClients()
			}
		}
	}
	order(h.across)
}

// compete returns the match that Traefik would choose instead of found, which is the first one of the
// host or nil. Unlike in Traefik, a rule that accepts all clients never replaces one that does not.
func (h *Host) compete(r *request, found *Match) *Match {
	if found != nil && found.traefikPriority() == 0 {
		return found
	}
	winner := higher(h.firstIngress(r), firstOf(h.across, r))
	if found == nil {
		return winner
	}
	if winner != nil && found.guards() && !winner.guards() {
		return found
	}
	return higher(found, winner)
}

// firstIngress returns the first match that competes with the rules of Traefik and is none of them.
func (h *Host) firstIngress(r *request) *Match {
	for i := range h.matches {
		m := &h.matches[i]
		if !m.Route.AcrossHosts && m.traefikPriority() != 0 && m.accepts(r) {
			return m
		}
	}
	return nil
}

// higher returns the match with the higher priority, or a if they are equal. Both can be nil.
func higher(a, b *Match) *Match {
	switch {
	case a == nil:
		return b
	case b != nil && b.traefikPriority() > a.traefikPriority():
		return b
	}
	return a
}

// guards reports whether the rule of a match keeps some requests from all backends.
func (m *Match) guards() bool {
	rule := &m.Route.Rules[m.rule]
	answers := slices.ContainsFunc(rule.Steps, func(s routing.Step) bool { return s.Respond != nil || s.RedirectURL != nil })
	return len(rule.Backends) == 0 || answers || rule.LimitsClients()
}

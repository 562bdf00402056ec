package table

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Precedence is why one route gets the requests of another.
type Precedence int

// The kinds of precedence.
const (
	ByOrder Precedence = iota // see compare
	ByAge
	ByExpression
	ByPriority
	ByConnection // the TLS connections of a host go to one route, or to none
)

// Shadow is a host and a path of a route whose requests another object gets.
type Shadow struct {
	Route, Winner *routing.Route
	Host, Path    string
	Why           Precedence
	// SameBackends is set if the requests still reach the same Services.
	SameBackends bool
}

// idle is the handler of a table that only answers questions.
type idle struct {
	Handler
	Dialer
}

// Shadows builds the table of the gateway, and returns the matches that get none of their sample
// requests. The routes are given by their IDs.
func Shadows(listeners []*routing.Listener, routes map[string]*routing.Route) (list []Shadow) {
	b := NewBuilder(listeners)
	for id, r := range routes {
		compiled, _ := NewRoute(r, slices.Repeat([]Handler{idle{}}, len(r.Rules))) // the gateway ignores invalid matches, too
		b.Put(id, compiled)
	}
	t := b.Table()
	for _, id := range slices.Sorted(maps.Keys(routes)) {
		byHost := map[string][]candidate{}
		b.eachCandidate(id, b.routes[id], func(_ *portBuilder, host string, c candidate) { byHost[host] = append(byHost[host], c) })
		for _, host := range slices.Sorted(maps.Keys(byHost)) {
			list = append(list, t.shadowsOn(host, byHost[host])...)
		}
	}
	return list
}

// shadowsOn checks the rules of one route for a host. If the route has HTTPS, only that counts: another
// route often takes plain HTTP to redirect it.
func (t *Table) shadowsOn(host string, rules []candidate) (list []Shadow) {
	secure := func(c candidate) bool { return c.listener.Protocol == routing.HTTPS }
	hasHTTPS := slices.ContainsFunc(rules, secure)
	name := host
	if isWildcard(host) {
		name = anyWord + strings.TrimLeft(host, "?*")
	}
	for _, c := range rules {
		rule := &c.route.Rules[c.rule]
		h := t.Port(c.listener.Port).Host(name)
		hasPaths := slices.ContainsFunc(c.route.Rules, func(r routing.Rule) bool { return len(r.Matches) > 0 })
		isFallback := c.route.Kind == "Ingress" && len(rule.Matches) == 0 && hasPaths // a default backend asks only for what is left
		if h == nil || len(rule.Backends) == 0 || isFallback || secure(c) != hasHTTPS {
			continue
		}
		matches := rule.Matches
		if len(matches) == 0 {
			matches = []routing.Match{{}}
		}
		for _, m := range matches {
			s := h.shadowOf(c, m, name)
			s.Route = c.route.Route
			s.Host = cmp.Or(strings.Replace(host, "?", "*", 1), "*")
			if s.Winner != nil && !sameObject(s.Winner, s.Route) && !slices.Contains(list, s) {
				list = append(list, s)
			}
		}
	}
	return list
}

// shadowOf returns who gets the requests of a match. Winner is nil if the route may get some itself.
func (h *Host) shadowOf(c candidate, m routing.Match, host string) (s Shadow) {
	rule := &c.route.Rules[c.rule]
	switch {
	case c.listener.Protocol == routing.HTTPS && h.Stream != nil:
		return Shadow{Winner: h.Stream.Route.Route, Why: ByConnection}
	case c.listener.TLSMode != "" && len(h.matches) > 0:
		oldest := slices.MinFunc(h.matches, func(a, b Match) int { return a.Route.Created.Compare(b.Route.Created) })
		return Shadow{Winner: oldest.Route.Route, Why: ByConnection}
	}
	for _, r := range slices.Backward(samples(m, host)) { // the first one is the plainest, and is reported
		found := h.find(r)
		if found == nil || sameObject(found.Route.Route, c.route.Route) {
			return Shadow{}
		}
		if len(found.others) > 0 { // it may accept only some clients
			return Shadow{}
		}
		s = Shadow{Winner: found.Route.Route, Path: r.path, Why: found.precedence(c, m)}
		s.SameBackends = slices.EqualFunc(rule.Backends, found.Route.Rules[found.rule].Backends, func(a, b routing.Backend) bool {
			return a.Namespace == b.Namespace && a.Service == b.Service && a.PortName == b.PortName
		})
	}
	return s
}

// precedence returns why the match wins against one of another rule.
func (m *Match) precedence(c candidate, lost routing.Match) Precedence {
	loser := Match{Route: c.route, rule: c.rule}
	ranked := loser.priority() != 0 && m.priority() > loser.priority()
	competes := (m.Route.AcrossHosts || c.route.AcrossHosts) && loser.traefikPriority() != 0
	isExpression := lost.Path != nil && lost.Path.Type == routing.RegularExpression
	switch {
	case ranked, competes && m.traefikPriority() > loser.traefikPriority():
		return ByPriority
	case m.path != nil && !isExpression:
		return ByExpression
	case m.Route.Created.Before(c.route.Created):
		return ByAge
	}
	return ByOrder
}

func sameObject(a, b *routing.Route) bool {
	return a.Kind == b.Kind && a.Namespace == b.Namespace && a.Name == b.Name
}

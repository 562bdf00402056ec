package table

import (
	"maps"
	"slices"

	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
)

// builder collects the listeners and rules of a port by hostname.
type builder struct {
	protocol routing.Protocol
	parents  map[string]map[string]*routing.Listener // by parent and hostname
	attached map[string][]candidate
}

// candidate is a rule that is attached to a listener.
type candidate struct {
	listener *routing.Listener
	route    *Route
	rule     int
}

// attach adds the rules of a route for the hostnames that an attachment accepts.
func (b *builder) attach(r *Route, a routing.Attachment, l *routing.Listener) {
	accepted := a.Hostnames
	if len(accepted) == 0 {
		accepted = []string{l.Hostname}
	}
	ingress := r.Kind == "Ingress" || r.Kind == "IngressRoute"
	for i, rule := range r.Rules {
		for _, name := range hostnames(accepted, rule.Hostnames, ingress) {
			c := candidate{l, r, i}
			if !slices.Contains(b.attached[name], c) {
				b.attached[name] = append(b.attached[name], c)
			}
		}
	}
}

// hostnames returns the hostnames of a rule that an attachment accepts.
func hostnames(accepted, rule []string, ingress bool) []string {
	form := normalize
	if ingress {
		form = singleLabel
	}
	var names []string
	if len(rule) == 0 {
		for _, name := range accepted {
			names = append(names, form(name))
		}
		return names
	}
	for _, name := range rule {
		name = form(name)
		if slices.ContainsFunc(accepted, func(a string) bool { return covers(form(a), name) }) {
			names = append(names, name)
		}
	}
	return names
}

// port computes the hosts.
func (b *builder) port() *Port {
	p := &Port{Protocol: b.protocol, exact: map[string]*Host{}, oneLabel: map[string]*Host{}, wildcard: map[string]*Host{}}
	names := maps.Clone(b.attached)
	for _, listeners := range b.parents {
		for name, l := range listeners {
			names[name], p.hasHTTP = nil, p.hasHTTP || l.TLSMode == ""
			p.PublicPort = l.PublicPort // the same for all listeners that clients can reach
		}
	}
	for name := range names {
		p.add(name, b.host(name))
	}
	return p
}

// host returns the host for a hostname.
func (b *builder) host(name string) *Host {
	h := &Host{}
	for _, parent := range slices.Sorted(maps.Keys(b.parents)) {
		for wider := range widening(name) {
			if l := b.parents[parent][wider]; l != nil {
				h.Listeners = append(h.Listeners, l)
				break
			}
		}
	}
	slices.SortStableFunc(h.Listeners, func(a, b *routing.Listener) int { return len(b.Hostname) - len(a.Hostname) })
	for wider := range widening(name) {
		specific := len(h.matches) > 0
		for _, c := range b.attached[wider] {
			if !slices.Contains(h.Listeners, c.listener) || specific && !c.route.AcrossHosts {
				continue // another listener of the parent, or another route, has a more specific hostname
			}
			for _, condition := range c.route.conditions[c.rule] {
				h.matches = append(h.matches, Match{condition: condition, Listener: c.listener, Route: c.route, rule: c.rule})
			}
			h.ChecksClients = h.ChecksClients || slices.ContainsFunc(c.route.Rules[c.rule].Steps, func(s routing.Step) bool { return s.ClientCertificate != nil })
		}
		if slices.ContainsFunc(h.matches, func(m Match) bool { return !m.Route.AcrossHosts }) {
			break
		}
	}
	order(h.matches)
	h.findStream()
	return h
}

package table

import (
	"cmp"
	"slices"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// listenerKey identifies a listener.
type listenerKey struct{ parent, name string }

// Builder creates the tables for a set of listeners. After a change of a route it computes only the hosts
// that the route's hostnames match.
type Builder struct {
	ports     map[int32]*portBuilder
	listeners map[listenerKey]*routing.Listener
	routes    map[string]*Route // by ID
}

// NewBuilder returns a Builder without routes.
func NewBuilder(listeners []*routing.Listener) *Builder {
	listeners = slices.SortedFunc(slices.Values(listeners), func(a, b *routing.Listener) int {
		return cmp.Or(cmp.Compare(a.Parent, b.Parent), cmp.Compare(a.Name, b.Name))
	})
	b := &Builder{ports: map[int32]*portBuilder{}, listeners: map[listenerKey]*routing.Listener{}, routes: map[string]*Route{}}
	for _, l := range listeners {
		if b.ports[l.Port] == nil {
			b.ports[l.Port] = newPortBuilder(l.Protocol)
		}
		if p := b.ports[l.Port]; l.Protocol == p.port.Protocol { // the controllers prevent others
			p.listen(l)
			b.listeners[listenerKey{l.Parent, l.Name}] = l
		}
	}
	return b
}

// Put replaces the route with an ID. If r is nil, it removes it. If nothing else decides between two
// routes, the smaller ID has priority.
func (b *Builder) Put(id string, r *Route) {
	if old := b.routes[id]; old != nil {
		delete(b.routes, id)
		b.eachCandidate(id, old, (*portBuilder).detach)
	}
	if r != nil {
		b.routes[id] = r
		b.eachCandidate(id, r, (*portBuilder).attach)
	}
}

// eachCandidate calls do for each rule of a route with each hostname that an attachment accepts.
func (b *Builder) eachCandidate(id string, r *Route, do func(p *portBuilder, hostname string, c candidate)) {
	ingress := r.Kind == "Ingress" || r.Kind == "IngressRoute"
	for _, a := range r.Attachments {
		l := b.listeners[listenerKey{a.Parent, a.Listener}]
		if l == nil {
			continue
		}
		accepted := a.Hostnames
		if len(accepted) == 0 {
			accepted = []string{l.Hostname}
		}
		for i, rule := range r.Rules {
			for _, name := range hostnames(accepted, rule.Hostnames, ingress) {
				do(b.ports[l.Port], name, candidate{id, l, r, i})
			}
		}
	}
}

// Table returns the table for the current routes. Later changes do not affect it.
func (b *Builder) Table() *Table {
	t := &Table{ports: make(map[int32]*Port, len(b.ports))}
	for number, p := range b.ports {
		t.ports[number] = p.build()
	}
	return t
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

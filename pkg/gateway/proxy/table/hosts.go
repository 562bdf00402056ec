package table

import (
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// portBuilder collects the listeners and rules of a port by hostname, and computes its hosts.
type portBuilder struct {
	port      Port
	listeners map[string][]*routing.Listener // by hostname, one of each parent
	attached  map[string][]candidate         // by hostname, sorted by ID
	changed   map[string]bool                // hostnames, since the last call of build
}

// candidate is a rule that is attached to a listener.
type candidate struct {
	id       string // of the route
	listener *routing.Listener
	route    *Route
	rule     int
}

// appendTo appends the matches of the rule to a list.
func (c candidate) appendTo(matches []Match) []Match {
	for _, condition := range c.route.conditions[c.rule] {
		matches = append(matches, Match{condition: condition, Listener: c.listener, Route: c.route, rule: c.rule})
	}
	return matches
}

// checksClients reports whether the rule verifies the certificates of clients.
func (c candidate) checksClients() bool {
	return slices.ContainsFunc(c.route.Rules[c.rule].Steps, func(s routing.Step) bool { return s.ClientCertificate != nil })
}

func newPortBuilder(protocol routing.Protocol) *portBuilder {
	return &portBuilder{port: Port{Protocol: protocol}, listeners: map[string][]*routing.Listener{}, attached: map[string][]candidate{}, changed: map[string]bool{}}
}

// listen adds a listener. It replaces one of its parent with the same hostname.
func (b *portBuilder) listen(l *routing.Listener) {
	name := normalize(l.Hostname)
	b.listeners[name] = append(slices.DeleteFunc(b.listeners[name], func(other *routing.Listener) bool { return other.Parent == l.Parent }), l)
	b.changed[name] = true
	b.port.hasHTTP = b.port.hasHTTP || l.TLSMode == ""
	b.port.PublicPort = l.PublicPort // the same for all listeners that clients can reach
}

// placeOf returns where the candidates of a route begin and end in a sorted list.
func placeOf(list []candidate, id string) (start, end int) {
	start, _ = slices.BinarySearchFunc(list, id, func(c candidate, id string) int { return strings.Compare(c.id, id) })
	for end = start; end < len(list) && list[end].id == id; {
		end++
	}
	return start, end
}

func (b *portBuilder) attach(hostname string, c candidate) {
	list := b.attached[hostname]
	if start, end := placeOf(list, c.id); !slices.Contains(list[start:end], c) {
		b.attached[hostname], b.changed[hostname] = slices.Insert(list, end, c), true
	}
}

// detach removes all candidates of a route for a hostname.
func (b *portBuilder) detach(hostname string, c candidate) {
	start, end := placeOf(b.attached[hostname], c.id)
	b.attached[hostname], b.changed[hostname] = slices.Delete(b.attached[hostname], start, end), true
	if len(b.attached[hostname]) == 0 {
		delete(b.attached, hostname)
	}
}

// build computes the hosts that changes have affected, and returns a copy of the port.
func (b *portBuilder) build() *Port {
	names := maps.Clone(b.changed)
	if slices.ContainsFunc(slices.Collect(maps.Keys(b.changed)), isWildcard) {
		for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(b.attached)), maps.Keys(b.listeners)) {
			for wider := range widening(name) {
				if b.changed[wider] {
					names[name] = true
				}
			}
		}
	}
	b.changed = map[string]bool{}
	for name := range names {
		if len(b.attached[name])+len(b.listeners[name]) == 0 {
			b.port.set(name, nil)
		} else {
			b.port.set(name, b.host(name))
		}
	}
	p := b.port
	p.exact, p.oneLabel, p.wildcard = b.port.exact.Clone(), b.port.oneLabel.Clone(), b.port.wildcard.Clone()
	return &p
}

// host returns the host for a hostname.
func (b *portBuilder) host(name string) *Host {
	h := &Host{}
	byParent := map[string]*routing.Listener{}
	for wider := range widening(name) {
		for _, l := range b.listeners[wider] {
			if byParent[l.Parent] == nil {
				byParent[l.Parent] = l
			}
		}
	}
	for _, parent := range slices.Sorted(maps.Keys(byParent)) {
		h.Listeners = append(h.Listeners, byParent[parent])
	}
	slices.SortStableFunc(h.Listeners, func(a, b *routing.Listener) int { return len(b.Hostname) - len(a.Hostname) })
	for wider := range widening(name) {
		specific := len(h.matches) > 0
		for _, c := range b.attached[wider] {
			if !slices.Contains(h.Listeners, c.listener) || specific && !c.route.AcrossHosts {
				continue // another listener of the parent, or another route, has a more specific hostname
			}
			h.matches = c.appendTo(h.matches)
			h.ChecksClients = h.ChecksClients || c.checksClients()
		}
		if slices.ContainsFunc(h.matches, func(m Match) bool { return !m.Route.AcrossHosts }) {
			break
		}
	}
	order(h.matches)
	h.findStream()
	b.addAcross(h, name)
	return h
}

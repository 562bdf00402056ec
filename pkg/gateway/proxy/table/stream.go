package table

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Stream gets the TLS connections of a host.
type Stream struct {
	Dialer
	// Terminates is set if the gateway decrypts them.
	Terminates bool
	Route      *Route
}

// findStream gives the connections of a host to its oldest route, if that asks for them. So a new route
// cannot take those of an existing site.
func (h *Host) findStream() {
	for _, m := range h.matches {
		older := func(other Match) bool { return other.Route.Created.Before(m.Route.Created) }
		if dialer, ok := m.Route.handlers[m.rule].(Dialer); ok && m.Route.Rules[m.rule].Passthrough && !slices.ContainsFunc(h.matches, older) {
			h.Stream = &Stream{dialer, m.Listener.TLSMode == routing.Terminate, m.Route}
			break
		}
	}
	h.matches = slices.DeleteFunc(h.matches, func(m Match) bool { return m.Listener.TLSMode != "" }) // their backends need not speak HTTP
}

// ServesHTTP reports whether a listener accepts requests for a host, which can be nil.
func (p *Port) ServesHTTP(h *Host) bool {
	if h == nil || len(h.Listeners) == 0 {
		return p.hasHTTP
	}
	return slices.ContainsFunc(h.Listeners, func(l *routing.Listener) bool { return l.TLSMode == "" })
}

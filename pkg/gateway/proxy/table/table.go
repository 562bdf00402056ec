package table

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/telemetry"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Route is a route with the handlers of its rules.
type Route struct {
	*routing.Route
	// Metrics records the requests of the route. The table does not use it.
	Metrics    *telemetry.Route
	conditions [][]*condition // of each rule
	handlers   []Handler
}

// Handler serves the requests of a rule.
type Handler interface {
	Serve(w http.ResponseWriter, r *http.Request, m *Match)
}

// Dialer is a Handler that can connect to its backend.
type Dialer interface {
	// Dial connects. For data that the gateway has decrypted, it uses TLS if the backend has it.
	Dial(ctx context.Context, decrypted bool) (net.Conn, error)
}

// NewRoute returns a route with a handler for each rule. It ignores matches with invalid regular
// expressions, and returns the errors.
func NewRoute(r *routing.Route, handlers []Handler) (*Route, error) {
	compiled := &Route{Route: r, handlers: handlers}
	var failed error
	for _, rule := range r.Rules {
		conditions, err := newConditions(rule.Matches)
		compiled.conditions = append(compiled.conditions, conditions)
		failed = cmp.Or(failed, err)
	}
	return compiled, failed
}

// Match is a condition of a rule on a listener.
type Match struct {
	*condition
	Listener *routing.Listener
	Route    *Route
	rule     int
}

// Serve serves a request that the match accepts.
func (m *Match) Serve(w http.ResponseWriter, r *http.Request) {
	m.Route.handlers[m.rule].Serve(w, r, m)
}

// OnlyChallenges reports whether the rule of the match only answers an ACME server.
func (m *Match) OnlyChallenges() bool { return m.Route.Rules[m.rule].OnlyChallenges() }

// Table contains what the gateway serves.
type Table struct{ ports map[int32]*Port }

// Port returns what the gateway serves on a port, or nil.
func (t *Table) Port(number int32) *Port { return t.ports[number] }

// Ports returns the port numbers in ascending order.
func (t *Table) Ports() []int32 { return slices.Sorted(maps.Keys(t.ports)) }

// New returns the table for listeners and routes.
func New(listeners []*routing.Listener, routes []*Route) *Table {
	b := NewBuilder(listeners)
	for i, r := range routes {
		b.Put(fmt.Sprintf("%09d", i), r)
	}
	return b.Table()
}

package proxy

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"slices"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/addons/gateway/proxy/backend"
	"github.com/kelp-project/kelp/pkg/addons/gateway/proxy/rule"
	"github.com/kelp-project/kelp/pkg/addons/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/addons/gateway/proxy/telemetry"
	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
)

// snapshot is what the gateway serves at one time. It does not change.
type snapshot struct {
	table      *table.Table
	metrics    map[*table.Route]*telemetry.Route
	challenges map[string]string // responses by host and path
	tls        *tlsState
	altSvc     map[int32][]string // headers that announce HTTP/3, by port
}

// builder creates snapshots. It compiles only routes that have changed.
type builder struct {
	services *backend.Services
	clients  *backend.Clients
	mirrors  *rule.Mirrors
	metrics  *telemetry.Metrics
	compiled map[*routing.Route]*compiledRoute
	fallback *tls.Certificate
}

// compiledRoute is a route with the certificates that it uses for backends.
type compiledRoute struct {
	*table.Route
	certificates map[string]*tls.Certificate
	invalid      bool
}

// build returns the snapshot for the current documents.
func (b *builder) build(ctx context.Context, d *documents) *snapshot {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := &snapshot{metrics: map[*table.Route]*telemetry.Route{}, challenges: map[string]string{}}
	for _, c := range d.challenges {
		s.challenges[c.Host+c.Path] = c.Response
	}
	compiled, names, used, invalid := map[*routing.Route]*compiledRoute{}, map[string]bool{}, map[backend.Port]bool{}, 0
	var routes []*table.Route
	for _, name := range slices.Sorted(maps.Keys(d.routes)) {
		document := d.routes[name]
		c := b.compiled[document]
		if c == nil || !c.current(d.certificates) {
			c = b.compile(ctx, document, d.certificates)
		}
		compiled[document] = c
		routes = append(routes, c.Route)
		label := document.Kind + "/" + document.Namespace + "/" + document.Name
		names[label], s.metrics[c.Route] = true, b.metrics.Route(label)
		if c.invalid {
			invalid++
		}
		addPorts(document, used)
	}
	b.compiled = compiled
	b.metrics.Keep(func(name string) bool { return names[name] }, invalid)
	b.services.Prune(used)
	s.table = table.New(slices.Collect(maps.Values(d.listeners)), routes)
	s.tls, s.altSvc = newTLSState(d, b.fallback), map[int32][]string{}
	for _, number := range s.table.Ports() {
		s.altSvc[number] = []string{fmt.Sprintf(`h3=":%d"; ma=86400`, s.table.Port(number).PublicPort)}
	}
	return s
}

// current reports whether the certificates that a route uses have not changed.
func (c *compiledRoute) current(certificates map[string]*tls.Certificate) bool {
	for name, used := range c.certificates {
		if certificates[name] != used {
			return false
		}
	}
	return true
}

// compile compiles a route. One that cannot be compiled responds with the status 500 and does not
// affect others.
func (b *builder) compile(ctx context.Context, document *routing.Route, certificates map[string]*tls.Certificate) (c *compiledRoute) {
	c = &compiledRoute{certificates: map[string]*tls.Certificate{}}
	report := func(err error) {
		c.invalid = true
		log.G(ctx).WithError(err).WithField("name", document.Kind+"/"+document.Namespace+"/"+document.Name).Error("failed to compile route, its requests get the status 500")
	}
	defer func() {
		if failure := recover(); failure != nil {
			report(fmt.Errorf("panic: %v", failure))
			c.Route, _ = table.NewRoute(&routing.Route{Kind: document.Kind, Namespace: document.Namespace, Name: document.Name}, nil)
		}
	}()
	compiler := rule.Compiler{Services: b.services, Clients: b.clients, Mirrors: b.mirrors, AuthTransport: b.clients.AuthTransport, Certificate: func(name string) *tls.Certificate {
		c.certificates[name] = certificates[name]
		return certificates[name]
	}}
	handlers, err := compiler.Compile(document)
	if err != nil {
		report(err)
	}
	if c.Route, err = table.NewRoute(document, handlers); err != nil {
		report(err)
	}
	return c
}

// addPorts adds the ports of Services that a route uses.
func addPorts(r *routing.Route, used map[backend.Port]bool) {
	add := func(b *routing.Backend) {
		used[backend.Port{Namespace: b.Namespace, Service: b.Service, Name: b.PortName}] = true
	}
	filters := func(list []routing.Filter) {
		for _, f := range list {
			if f.Mirror != nil {
				add(&f.Mirror.Backend)
			}
		}
	}
	for _, from := range r.Rules {
		filters(from.Filters)
		for i := range from.Backends {
			add(&from.Backends[i])
			filters(from.Backends[i].Filters)
		}
	}
}

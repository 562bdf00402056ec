package proxy

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"slices"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/backend"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/rule"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// compiledRoute is a route with the certificates that it uses for backends.
type compiledRoute struct {
	*table.Route
	document     *routing.Route
	certificates map[string]*tls.Certificate
	invalid      bool
}

// updateRoutes compiles the routes that have changed, or whose certificates have.
func (b *builder) updateRoutes(ctx context.Context, d *documents) {
	changed := map[string]bool{}
	for name := range d.unbuilt {
		changed[name] = true
		maps.Copy(changed, b.presenting[name])
	}
	var replaced []*compiledRoute
	for name := range changed {
		if old := b.routes[name]; old != nil {
			replaced = append(replaced, old)
			b.present(name, old, false)
			b.removeNames(old.document)
			b.table.Put(name, nil)
			delete(b.routes, name)
		}
		if document := d.routes[name]; document != nil {
			c := b.compile(ctx, document, d.certificates)
			c.Metrics, b.routes[name] = b.metrics.Route(labelOf(document)), c
			b.present(name, c, true)
			b.addNames(document)
			b.count(c, 1)
			b.table.Put(name, c.Route)
		}
	}
	for _, old := range replaced { // last, so that what the new ones use keeps its counters
		b.count(old, -1)
	}
}

// present adds a route to the users of its certificates, or removes it from them.
func (b *builder) present(name string, c *compiledRoute, uses bool) {
	for certificate := range c.certificates {
		b.presenting.Set(certificate, name, uses)
	}
}

// addNames adds a route to those that name its hosts. Snapshots share the lists, so it copies them.
func (b *builder) addNames(r *routing.Route) {
	for _, host := range r.NamedHosts() {
		b.naming.Set(host, append(slices.Clone(b.naming.Get(host)), r))
	}
}

func (b *builder) removeNames(r *routing.Route) {
	for _, host := range r.NamedHosts() {
		others := slices.DeleteFunc(slices.Clone(b.naming.Get(host)), func(other *routing.Route) bool { return other == r })
		if len(others) == 0 {
			b.naming.Delete(host)
		} else {
			b.naming.Set(host, others)
		}
	}
}

// count adds 1 or -1 to the users of what a route needs, and removes what has none.
func (b *builder) count(c *compiledRoute, n int) {
	if c.invalid {
		b.metrics.AddInvalid(n)
	}
	label := labelOf(c.document)
	if b.labels[label] += n; b.labels[label] == 0 {
		delete(b.labels, label)
		b.metrics.Remove(label)
	}
	ports := map[backend.Port]bool{}
	addPorts(c.document, ports)
	for p := range ports {
		if b.ports[p] += n; b.ports[p] == 0 {
			delete(b.ports, p)
			b.services.Release(p)
		}
	}
}

// labelOf returns the name of a route in metrics and logs.
func labelOf(r *routing.Route) string { return r.Kind + "/" + r.Namespace + "/" + r.Name }

// compile compiles a route. One that cannot be compiled responds with the status 500 and does not
// affect others.
func (b *builder) compile(ctx context.Context, document *routing.Route, certificates map[string]*tls.Certificate) (c *compiledRoute) {
	c = &compiledRoute{document: document, certificates: map[string]*tls.Certificate{}}
	report := func(err error) {
		c.invalid = true
		log.G(ctx).WithError(err).WithField("name", labelOf(document)).Error("failed to compile route, its requests get the status 500")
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
		for _, s := range from.Steps {
			if s.ErrorPage != nil && s.ErrorPage.Backend != nil {
				add(s.ErrorPage.Backend)
			}
		}
		for i := range from.Backends {
			add(&from.Backends[i])
			filters(from.Backends[i].Filters)
		}
	}
}

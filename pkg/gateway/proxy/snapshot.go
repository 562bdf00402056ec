package proxy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/backend"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/certificate"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/internal/cow"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/rule"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/telemetry"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/multimap"
)

// snapshot is what the gateway serves at one time. It does not change.
type snapshot struct {
	table      *table.Table
	routes     int               // their number
	challenges map[string]string // responses by host and path
	tls        tlsState
	settings   map[int32]routing.PortSettings
	altSvc     map[int32][]string // headers that announce HTTP/3, by port
}

// builder creates snapshots. It computes only what the changed documents affect. Its strings are the
// names of their Secrets, unless noted.
type builder struct {
	services *backend.Services
	clients  *backend.Clients
	mirrors  *rule.Mirrors
	metrics  *telemetry.Metrics
	proxies  routing.PortSettings // of all ports

	table *table.Builder
	// listeners are those of the table. They lack their certificates: that of Ingresses has those of
	// all of them, and a new one must not affect all hosts.
	listeners  map[string]*routing.Listener
	routes     map[string]*compiledRoute
	presenting multimap.Map[string, string] // routes by the certificates that they present to backends
	labels     map[string]int               // number of routes, by their name in metrics
	ports      map[backend.Port]int         // number of routes
	automatic  certificate.Set
	naming     cow.Map[[]*routing.Route] // see tlsState
	provided   cow.Map[*tls.Certificate] // certificates that listeners can have
	tls        tlsState                  // of the last snapshot
}

func newBuilder(services *backend.Services, clients *backend.Clients, fallback *tls.Certificate) *builder {
	return &builder{
		services: services, clients: clients, mirrors: rule.NewMirrors(), metrics: telemetry.NewMetrics(), table: table.NewBuilder(nil),
		listeners: map[string]*routing.Listener{}, routes: map[string]*compiledRoute{}, presenting: multimap.Map[string, string]{},
		labels: map[string]int{}, ports: map[backend.Port]int{}, tls: tlsState{fallback: fallback},
	}
}

// build returns the snapshot for the current documents.
func (b *builder) build(ctx context.Context, d *documents) *snapshot {
	d.mu.Lock()
	defer d.mu.Unlock()
	listeners := b.updateListeners(d)
	b.updateCertificates(d, listeners)
	b.updateRoutes(ctx, d)
	b.tls.provided = b.provided.Clone()
	b.tls.naming = b.naming.Clone()
	d.unbuilt = map[string]bool{}
	s := &snapshot{table: b.table.Table(), routes: len(b.routes), tls: b.tls, challenges: map[string]string{}, altSvc: map[int32][]string{}}
	s.settings = portSettings(b.listeners, b.proxies)
	for _, c := range d.challenges {
		s.challenges[c.Host+c.Path] = c.Response
	}
	for _, number := range s.table.Ports() {
		s.altSvc[number] = []string{fmt.Sprintf(`h3=":%d"; ma=86400`, s.table.Port(number).PublicPort)}
	}
	return s
}

// updateListeners reports whether the document of a listener has changed. If more than its certificates
// have, it starts another table.
func (b *builder) updateListeners(d *documents) (changed bool) {
	restart := false
	for name := range d.unbuilt {
		var now *routing.Listener
		if l := d.listeners[name]; l != nil {
			now = new(*l)
			now.Certificates = nil
		}
		if changed = changed || now != nil || b.listeners[name] != nil; reflect.DeepEqual(now, b.listeners[name]) {
			continue
		}
		if b.listeners[name], restart = now, true; now == nil {
			delete(b.listeners, name)
		}
	}
	if restart {
		b.table = table.NewBuilder(slices.Collect(maps.Values(b.listeners)))
		for name, c := range b.routes {
			b.table.Put(name, c.Route)
		}
	}
	return changed
}

// updateCertificates updates b.tls. The last snapshot has its maps, so it replaces them.
func (b *builder) updateCertificates(d *documents, listenersChanged bool) {
	changed := listenersChanged
	for name := range d.unbuilt {
		b.automatic.Put(name, d.automatic[name])
		changed = changed || b.provided.Get(name) != nil || d.certificates[name] != nil
		if c := d.certificates[name]; c != nil {
			b.provided.Set(name, c)
		} else {
			b.provided.Delete(name)
		}
	}
	if b.tls.automatic = b.automatic.Clone(); !changed {
		return
	}
	last := b.tls
	b.tls.listeners, b.tls.clients = map[*routing.Listener]*certificate.Index{}, map[*routing.Listener]*x509.CertPool{}
	for name, l := range b.listeners {
		names := d.listeners[name].Certificates
		b.tls.listeners[l], b.tls.clients[l] = last.listeners[l], last.clients[l]
		if d.unbuilt[name] || slices.ContainsFunc(names, func(name string) bool { return d.unbuilt[name] }) {
			var list []*tls.Certificate
			for _, name := range names {
				if c := d.certificates[name]; c != nil {
					list = append(list, c)
				}
			}
			b.tls.listeners[l] = certificate.NewIndex(list)
			b.tls.listeners[l].SetFirst(d.certificates[l.DefaultCertificate])
		}
		if l.ClientCAs != "" && b.tls.clients[l] == nil {
			b.tls.clients[l] = x509.NewCertPool()
			b.tls.clients[l].AppendCertsFromPEM([]byte(l.ClientCAs)) // an empty pool accepts no client
		}
	}
}

package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/backend"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/certificate"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/source"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/telemetry"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/visits"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

const (
	// settleTime is the time in which changes are collected.
	settleTime = 20 * time.Millisecond
	// retryTime is the time after which a port is opened again that could not be opened.
	retryTime = 5 * time.Second
	// Goodbye is how long the gateway accepts connections after it has become unready. Until then,
	// kube-proxy has stopped to send new ones on all nodes.
	Goodbye = 10 * time.Second
)

// Options configure the gateway.
type Options struct {
	// API is the client configuration for the API server.
	API *rest.Config
	// AccessLog receives a line for each request, unless it is nil.
	AccessLog io.Writer
	// TroubleLog receives a line for failed and slow requests, unless it is nil.
	TroubleLog io.Writer
	// DisableProbes turns off the probes of endpoints that do not respond.
	DisableProbes bool
	// TrustedProxies contains the CIDRs of proxies whose headers about clients are correct.
	TrustedProxies []netip.Prefix
	// ProxyProtocol contains the CIDRs of load balancers that can send the PROXY protocol.
	ProxyProtocol []netip.Prefix
	// ClusterNetworks contains the CIDRs of pods and Services, to which external names cannot lead.
	ClusterNetworks []netip.Prefix
	// Host is the IP address on which all ports listen. Empty is all addresses.
	Host string
	// ManagementPort is the port for health checks and metrics, by default routing.ManagementPort.
	ManagementPort int
	// Goodbye is how long the gateway accepts connections after the end of the context.
	Goodbye time.Duration
}

// gateway is the running gateway.
type gateway struct {
	shared
	builder   *builder
	documents *documents
	endpoints *endpoints
	ports     map[int32]*port
	ready     atomic.Bool
	closing   sync.WaitGroup // ports that are no longer used
}

// endpoints passes EndpointSlices to the backends, and notes when it has received all of them.
type endpoints struct {
	*backend.Services
	received atomic.Bool
	changed  wakeup.Signal
}

// Replace implements source.Target.
func (e *endpoints) Replace(all []*discoveryv1.EndpointSlice) {
	e.Services.Replace(all)
	e.received.Store(true)
	e.changed.Send()
}

// Run serves requests until ctx is done. Then it becomes unready and waits until no new connections
// arrive and all requests and WebSockets have ended.
func Run(ctx context.Context, o Options) error {
	g, err := newGateway(ctx, o)
	if err != nil {
		return err
	}
	objects, err := source.New(o.API, g.documents, g.endpoints)
	if err != nil {
		return err
	}
	return g.run(ctx, o, objects.Run)
}

// run is Run with a function that watches the objects.
func (g *gateway) run(ctx context.Context, o Options, watchObjects func(context.Context)) error {
	background := context.WithoutCancel(ctx)
	management := &http.Server{Handler: g.management(), ReadHeaderTimeout: headerTimeout, ErrorLog: silent}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", net.JoinHostPort(o.Host, strconv.Itoa(cmp.Or(o.ManagementPort, routing.ManagementPort))))
	if err != nil {
		return fmt.Errorf("listen for health checks: %w", err)
	}
	if o.TroubleLog != nil {
		logging, stopLog := context.WithCancel(background)
		troubles := g.metrics.LogTroubles()
		var writing sync.WaitGroup
		defer writing.Wait()
		defer stopLog()
		writing.Go(func() { troubles.Run(logging, o.TroubleLog) })
	}
	var serving, watching sync.WaitGroup
	serving.Go(func() { _ = management.Serve(listener) }) // ends with Close
	watch, stop := context.WithCancel(background)
	defer stop()
	watching.Go(func() { watchObjects(watch) })
	updates := poll.Loop{Changed: g.documents.changed, Settle: settleTime, Backoff: poll.Backoff{Min: retryTime}}
	watching.Go(func() { _ = updates.Run(watch, g.update) }) // no error is permanent
	if g.accessLog != nil {
		watching.Go(func() { wait.Until(g.accessLog.Flush, time.Second, watch.Done()) })
	}

	<-ctx.Done()
	g.draining.Store(true)
	log.G(ctx).Info("shutting down, accepting connections until other nodes stop sending them")
	poll.Pause(background, o.Goodbye)
	stop()
	watching.Wait()
	log.G(ctx).Info("waiting for open requests to finish")
	g.drain(background)
	_ = management.Close()
	serving.Wait()
	return nil
}

func newGateway(ctx context.Context, o Options) (*gateway, error) {
	clients, err := backend.NewClients(o.ClusterNetworks...)
	if err != nil {
		return nil, err
	}
	fallback, err := certificate.SelfSigned()
	if err != nil {
		return nil, err
	}
	documents, services := newDocuments(ctx), backend.NewServices()
	services.DisableProbes = o.DisableProbes
	g := &gateway{
		documents: documents, endpoints: &endpoints{Services: services, changed: documents.changed}, ports: map[int32]*port{},
		builder: newBuilder(services, clients, fallback),
	}
	g.host, g.metrics = o.Host, g.builder.metrics
	g.builder.proxies = routing.PortSettings{TrustedProxies: o.TrustedProxies, ProxyProtocol: o.ProxyProtocol}
	if o.AccessLog != nil {
		g.accessLog = telemetry.NewAccessLog(o.AccessLog)
	}
	return g, nil
}

// update applies the current documents.
func (g *gateway) update(ctx context.Context) error {
	if !g.documents.received() || !g.endpoints.received.Load() {
		return nil
	}
	s := g.builder.build(ctx, g.documents)
	g.current.Store(s)
	if !g.openPorts(ctx, s) {
		return errors.New("not all ports are open")
	}
	if g.ready.CompareAndSwap(false, true) {
		log.G(ctx).WithField("count", len(g.ports)).Info("listening on ports")
	}
	return nil
}

// openPorts opens and closes ports as a snapshot requires. It reports whether all are open.
func (g *gateway) openPorts(ctx context.Context, s *snapshot) bool {
	complete := true
	for number, p := range g.ports {
		if t := s.table.Port(number); t == nil || t.Protocol != p.protocol {
			delete(g.ports, number)
			p.stopAccepting()                                                // the port may be opened again at once, with the other protocol
			g.closing.Go(func() { _ = p.close(context.WithoutCancel(ctx)) }) // fails only if its context is done
		}
	}
	for _, number := range s.table.Ports() {
		if g.ports[number] != nil {
			continue
		}
		p, err := openPort(ctx, &g.shared, number, s.table.Port(number).Protocol)
		if err != nil {
			log.G(ctx).WithError(err).Error("failed to open port")
			complete = false
			continue
		}
		g.ports[number] = p
	}
	return complete
}

// drain closes all ports, and waits until all requests and WebSockets have ended.
func (g *gateway) drain(ctx context.Context) {
	if g.accessLog != nil {
		g.accessLog.Flush() // the pod may be killed before the last request ends
		defer g.accessLog.Flush()
	}
	for _, p := range g.ports {
		g.closing.Go(func() { _ = p.close(ctx) }) // fails only if ctx is done
	}
	g.closing.Wait()
	for g.active.Load() > 0 { // http.Server does not wait for WebSockets
		poll.Pause(ctx, poll.Interval)
	}
	g.builder.mirrors.Wait()
}

// management serves health checks and metrics.
func (g *gateway) management() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/metrics", g.metrics.Handler())
	mux.HandleFunc(routing.ErrorsPath, g.metrics.ServeErrors)
	mux.HandleFunc(routing.OutcomesPath, g.metrics.ServeOutcomes)
	mux.HandleFunc(visits.Path, g.metrics.ServeVisits)
	mux.HandleFunc("POST "+routing.RevisitPath, g.serveRevisit)
	mux.HandleFunc("/healthz", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok\n") })
	mux.HandleFunc("/readyz", func(w http.ResponseWriter, _ *http.Request) {
		switch {
		case g.draining.Load():
			http.Error(w, "shutting down", http.StatusServiceUnavailable)
		case !g.ready.Load():
			http.Error(w, "waiting for the API, or for a port", http.StatusServiceUnavailable)
		default:
			_, _ = io.WriteString(w, "ok\n")
		}
	})
	return mux
}

package listener

import (
	"context"
	"crypto/tls"
	"fmt"
	stdlog "log"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/users"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/servehttp2"
	"github.com/kelp-project/kelp/pkg/pki"
)

// ownPrefix is the path prefix of kelp's own endpoints.
const ownPrefix = "/v1-kelp/"

// LoopbackName is the server name that the API server's loopback client requests.
const LoopbackName = "apiserver-loopback-client"

const (
	// headerTimeout limits a TLS handshake, and reading a request's header.
	headerTimeout = 10 * time.Second
	// idleTimeout is the same as in kube-apiserver.
	idleTimeout = 90 * time.Second
	// stopTimeout is how long requests may continue after a stop.
	stopTimeout = 2 * time.Second
	// stoppedAPITimeout replaces stopTimeout if the API server has stopped already.
	stoppedAPITimeout = 100 * time.Millisecond
	// maxHeaderBytes is the same as in kube-apiserver.
	maxHeaderBytes = 1 << 20
)

// Options are the settings and dependencies of a Server.
type Options struct {
	Address  string // host:port; an empty host means all addresses
	CertFile string // the serving certificate, reloaded when it changes
	KeyFile  string
	CAFile   string // the content of /cacerts
	// API is set when the API server is running, and again after each restart.
	API *latest.Value[API]
	// Machines is the machine registry. If it is nil, all nodes' certificates are accepted.
	Machines *registry.Cache
	// Users knows the revoked certificates of users. If it is nil, none is revoked.
	Users *users.Guard
	// PingHeader, if set, adds to the header of responses to /ping.
	PingHeader func(http.Header)
}

// OptionsFor returns the options for a configuration.
func OptionsFor(cfg config.Config, paths config.Paths, api *latest.Value[API]) Options {
	serving := pki.FilesOf(paths, pki.APIServer)
	return Options{
		Address:  Address(cfg.API),
		CertFile: serving.Cert,
		KeyFile:  serving.Key,
		CAFile:   pki.CAFiles(paths, pki.ServerCA).Cert,
		API:      api,
	}
}

// Address returns the address to listen on, as host:port.
func Address(api config.API) string {
	host := ""
	if api.BindAddress.IsValid() && api.BindAddress != netip.IPv4Unspecified() && api.BindAddress != netip.IPv6Unspecified() {
		host = api.BindAddress.String()
	}
	return net.JoinHostPort(host, strconv.Itoa(int(api.HTTPSPort)))
}

// Server is an HTTPS server.
type Server struct {
	opts          Options
	mux           *http.ServeMux // kelp's own endpoints
	certificate   *certificate
	apiTimeout    time.Duration
	headerTimeout time.Duration
	address       atomic.Pointer[net.Addr]
}

// New returns a server. It does not listen before Run.
func New(opts Options) *Server {
	s := &Server{
		opts:          opts,
		mux:           http.NewServeMux(),
		certificate:   &certificate{certFile: opts.CertFile, keyFile: opts.KeyFile},
		apiTimeout:    apiTimeout,
		headerTimeout: headerTimeout,
	}
	s.mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		writeStatus(w, http.StatusNotFound, "path not found")
	})
	return s
}

// Handle registers a handler for a http.ServeMux pattern below /v1-kelp/. The handler has to verify
// the client's certificate itself.
func (s *Server) Handle(pattern string, handler http.Handler) { s.mux.Handle(pattern, handler) }

// APIHandler returns the API server's handler, for kelp endpoints that the API server authenticates
// and authorizes. Like other requests, they wait for its start.
func (s *Server) APIHandler() http.Handler { return http.HandlerFunc(s.serveAPI) }

// Addr returns the address that the server listens on, nil before that.
func (s *Server) Addr() net.Addr {
	return ptr.Deref(s.address.Load(), nil)
}

// Ready returns an error until the server accepts connections.
func (s *Server) Ready(context.Context) error {
	if s.Addr() == nil {
		return fmt.Errorf("not listening on %s yet", s.opts.Address)
	}
	return nil
}

// Run serves until ctx ends, and then closes all connections.
func (s *Server) Run(ctx context.Context) error {
	if _, err := s.certificate.get(ctx); err != nil {
		return err
	}
	bound, err := (&net.ListenConfig{}).Listen(ctx, "tcp", s.opts.Address)
	if err != nil {
		return fmt.Errorf("listen for the API: %w", err)
	}
	address := bound.Addr()
	s.address.Store(&address)
	l := &trackingListener{Listener: bound, conns: map[*conn]struct{}{}}
	defer l.closeAll()
	var background sync.WaitGroup
	defer background.Wait()
	evicting, stop := context.WithCancel(ctx)
	defer stop()
	background.Go(func() { s.closeEvicted(evicting, l) })
	background.Go(func() { s.closeRevoked(evicting, l) })

	server := s.server(ctx)
	if err := servehttp2.Enable(server); err != nil {
		return err
	}
	served := make(chan error, 1)
	go func() { served <- server.ServeTLS(l, "", "") }()
	select {
	case err := <-served:
		return fmt.Errorf("serve on %s: %w", s.opts.Address, err)
	case <-ctx.Done():
	}
	timeout := stopTimeout
	if api, ok, _ := s.opts.API.Peek(); ok && api.Context.Err() != nil {
		timeout = stoppedAPITimeout
	}
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	if err := server.Shutdown(grace); err != nil {
		log.G(ctx).WithError(err).Debug("closing connections that are still in use")
		_ = server.Close() // closeAll closes the rest
	}
	<-served
	return nil
}

func (s *Server) server(ctx context.Context) *http.Server {
	server := &http.Server{
		Handler:           s,
		TLSConfig:         s.tlsConfig(ctx),
		ReadHeaderTimeout: s.headerTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          stdlog.New(debugWriter{ctx}, "", 0),
		ConnContext:       withConn,
		// Handlers log as this component. Requests may continue for a while after ctx is done.
		BaseContext: func(net.Listener) context.Context { return context.WithoutCancel(ctx) },
	}
	// These limits are the same as in kube-apiserver.
	const body, streams = 256 * 1024, 100
	server.HTTP2 = &http.HTTP2Config{
		MaxReceiveBufferPerStream:     body,
		MaxReadFrameSize:              body,
		MaxConcurrentStreams:          streams,
		MaxReceiveBufferPerConnection: body * streams,
	}
	return server
}

// tlsConfig requests client certificates, but leaves their verification to the handlers, which also
// accept other credentials.
func (s *Server) tlsConfig(ctx context.Context) *tls.Config {
	base := &tls.Config{
		MinVersion: tls.VersionTLS12,
		NextProtos: []string{"h2", "http/1.1"},
		ClientAuth: tls.RequestClientCert,
	}
	base.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		if hello.ServerName == LoopbackName {
			// The API server's loopback client connects before the API server has published its
			// certificate.
			s.waitAPI(hello.Context())
		}
		if api, ok, _ := s.opts.API.Peek(); ok && api.Certificate != nil {
			if pair := api.Certificate(hello.ServerName); pair != nil {
				return pair, nil
			}
		}
		return s.certificate.get(ctx)
	}
	base.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		api, ok, _ := s.opts.API.Peek()
		if !ok || api.MinVersion == 0 && api.CipherSuites == nil && api.Curves == nil {
			return nil, nil // use base
		}
		c := base.Clone()
		c.GetConfigForClient = nil
		c.MinVersion = max(tls.VersionTLS12, api.MinVersion)
		c.CipherSuites, c.CurvePreferences = api.CipherSuites, api.Curves
		return c, nil
	}
	return base
}

// debugWriter logs net/http's messages, most of which are failed handshakes, at debug level.
type debugWriter struct{ ctx context.Context }

// Write logs one message.
func (w debugWriter) Write(line []byte) (int, error) {
	log.G(w.ctx).WithField("error", string(line)).Debug("connection failed")
	return len(line), nil
}

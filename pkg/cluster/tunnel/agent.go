package tunnel

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/kelp-project/kelp/pkg/internal/pipe"
	"github.com/kelp-project/kelp/pkg/internal/servehttp2"
)

const (
	// serversInterval is the interval between two checks of the list of servers.
	serversInterval = time.Second
	// reconnectAfter is the pause before a closed tunnel is opened again.
	reconnectAfter = 2 * time.Second
	openTimeout    = 10 * time.Second
	// dialTimeout is how long the agent waits for a connection to an address on its side.
	dialTimeout = 10 * time.Second
)

// Agent keeps a tunnel to each server open.
type Agent struct {
	// Servers returns the current servers, host:port.
	Servers func() []string
	// TLS returns the configuration of a connection, with the cluster's CA and this node's current
	// certificate.
	TLS func() (*tls.Config, error)
	// Addresses are those of this node. Servers compare them with its record.
	Addresses []netip.Addr
	// Allow reports whether servers may connect to an address through this node.
	Allow func(netip.Addr) bool
	// Handler, if set, handles requests of servers to kelp on this node.
	Handler http.Handler

	open     atomic.Int32 // number of tunnels
	rejected atomic.Bool
}

// Connections returns the number of open tunnels.
func (a *Agent) Connections() int { return int(a.open.Load()) }

// Rejected reports whether a server has rejected this node's certificate since a tunnel was last
// opened.
func (a *Agent) Rejected() bool { return a.rejected.Load() }

// Run keeps the tunnels open until ctx ends.
func (a *Agent) Run(ctx context.Context) error {
	var all sync.WaitGroup
	defer all.Wait()
	running := map[string]context.CancelFunc{}
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		wanted := a.Servers()
		for _, server := range wanted {
			if running[server] == nil {
				inner, cancel := context.WithCancel(ctx)
				running[server] = cancel
				all.Go(func() { a.keepOpen(inner, server) })
			}
		}
		for server, cancel := range running {
			if !slices.Contains(wanted, server) {
				cancel()
				delete(running, server)
			}
		}
	}, serversInterval)
	return nil
}

// keepOpen opens the tunnel to a server again whenever it is closed.
func (a *Agent) keepOpen(ctx context.Context, server string) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		err := a.serve(ctx, server)
		log.G(ctx).WithError(err).WithField("address", server).WithField("retry", reconnectAfter).Debug("tunnel closed")
	}, reconnectAfter)
}

// serve opens a tunnel and handles requests on it until it is closed.
func (a *Agent) serve(ctx context.Context, server string) error {
	conn, err := a.dial(ctx, server)
	if err != nil {
		return err
	}
	a.open.Add(1)
	defer a.open.Add(-1)
	listener := &singleListener{conn: conn, closed: make(chan struct{})}
	s := &http.Server{
		Handler: http.HandlerFunc(a.connect), Protocols: http2(), HTTP2: pings(), ReadHeaderTimeout: openTimeout,
		BaseContext: func(net.Listener) context.Context { return ctx },
		ConnState: func(_ net.Conn, state http.ConnState) {
			if state == http.StateClosed {
				_ = listener.Close() // ends Serve
			}
		},
	}
	if err := servehttp2.Enable(s); err != nil {
		return errors.Join(err, conn.Close())
	}
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	defer s.Close()
	return s.Serve(listener)
}

// singleListener is a listener for one existing connection.
type singleListener struct {
	conn     net.Conn
	accepted atomic.Bool
	close    sync.Once
	closed   chan struct{}
}

// Accept returns the connection. The next call waits for Close and returns an error.
func (l *singleListener) Accept() (net.Conn, error) {
	if l.accepted.CompareAndSwap(false, true) {
		return l.conn, nil
	}
	<-l.closed
	return nil, net.ErrClosed
}

// Close ends Accept.
func (l *singleListener) Close() error {
	l.close.Do(func() { close(l.closed) })
	return nil
}

// Addr returns the address of the connection.
func (l *singleListener) Addr() net.Addr { return l.conn.LocalAddr() }

func (a *Agent) dial(ctx context.Context, server string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	cfg, err := a.TLS()
	if err != nil {
		return nil, err
	}
	cfg.NextProtos = []string{"http/1.1"} // HTTP/2 starts after the upgrade
	conn, err := (&tls.Dialer{Config: cfg}).DialContext(ctx, "tcp", server)
	if err != nil {
		return nil, fmt.Errorf("connect to server %s: %w", server, err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+server+Path, nil)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open tunnel: %w", err), conn.Close())
	}
	req.Header.Set("Connection", "Upgrade")
	req.Header.Set("Upgrade", protocol)
	for _, address := range a.Addresses {
		req.Header.Add(addressesHeader, address.String())
	}
	if deadline, ok := ctx.Deadline(); ok {
		_ = conn.SetDeadline(deadline) // without a deadline it waits longer
	}
	reader := bufio.NewReader(conn)
	if err := req.Write(conn); err != nil {
		return nil, errors.Join(fmt.Errorf("open tunnel to %s: %w", server, err), conn.Close())
	}
	res, err := http.ReadResponse(reader, req)
	if err == nil && res.StatusCode != http.StatusSwitchingProtocols {
		err = errors.New(res.Status)
		a.rejected.Store(res.StatusCode == http.StatusUnauthorized)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open tunnel to %s: %w", server, err), conn.Close())
	}
	a.rejected.Store(false)
	_ = conn.SetDeadline(time.Time{})
	return &bufferedConn{conn, reader}, nil
}

// connect handles a CONNECT request of a server, and passes other requests to Handler.
func (a *Agent) connect(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodConnect && a.Handler != nil {
		a.Handler.ServeHTTP(w, r)
		return
	}
	target, err := netip.ParseAddrPort(r.Host)
	switch {
	case r.Method != http.MethodConnect:
		http.Error(w, "only CONNECT is allowed", http.StatusMethodNotAllowed)
		return
	case err != nil || !a.Allow(target.Addr()):
		http.Error(w, "address "+r.Host+" is neither this node's nor a pod's", http.StatusForbidden)
		return
	}
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(r.Context(), "tcp", r.Host)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer conn.Close()
	w.WriteHeader(http.StatusOK)
	control := http.NewResponseController(w)
	if control.Flush() != nil {
		return // the server closed the tunnel
	}
	pipe.Copy(conn, &responseStream{r.Body, w, control})
}

// responseStream is the agent's side of a connection. It sends data without delay. It has no
// CloseWrite, because its end reaches the server only when the handler returns: if the other side
// closes its connection, that must end both directions.
type responseStream struct {
	io.ReadCloser
	w       io.Writer
	control *http.ResponseController
}

// Write writes and flushes.
func (s *responseStream) Write(p []byte) (int, error) {
	n, err := s.w.Write(p)
	if err == nil {
		err = s.control.Flush()
	}
	return n, err
}

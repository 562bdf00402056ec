package tunnel

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/pipe"
	"github.com/kelp-project/kelp/pkg/internal/readiness"
	"github.com/kelp-project/kelp/pkg/internal/sockets"
)

const (
	// directTimeout is the timeout of direct connections, as in an API server without egress
	// selector.
	directTimeout = 30 * time.Second
	// headerTimeout is how long the API server may take to send a request.
	headerTimeout = 10 * time.Second
)

// Egress handles the CONNECT requests of the API server on a unix socket.
type Egress struct {
	// Permit, if set before Run, returns an error for addresses that the API server must not connect to.
	Permit func(netip.Addr) error

	hub    *Hub
	socket string
	// nodeOf returns the node of an address, "" if it belongs to none.
	nodeOf func(netip.Addr) string
	ready  readiness.Result
}

// NewEgress returns an Egress. Run starts it.
func NewEgress(hub *Hub, socket string, nodeOf func(netip.Addr) string) *Egress {
	return &Egress{hub: hub, socket: socket, nodeOf: nodeOf}
}

// Run listens until ctx ends.
func (e *Egress) Run(ctx context.Context) error {
	if err := os.MkdirAll(filepath.Dir(e.socket), 0o700); err != nil {
		return fmt.Errorf("create directory of egress socket: %w", err)
	}
	l, err := sockets.ListenPrivate(e.socket)
	if err != nil {
		return fmt.Errorf("listen on egress socket: %w", err)
	}
	// The context of a request ends too early: when the API server has sent all its data.
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { e.connect(ctx, w, r) })
	server := &http.Server{Handler: handler, ReadHeaderTimeout: headerTimeout, BaseContext: func(net.Listener) context.Context { return ctx }}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	defer e.hub.Close()
	e.ready.Set(nil)
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve egress socket: %w", err)
	}
	return nil
}

// Ready returns nil when the socket accepts connections.
func (e *Egress) Ready(context.Context) error {
	return e.ready.Err("egress socket is not ready yet")
}

// connect connects the API server to an address, until ctx ends.
func (e *Egress) connect(ctx context.Context, w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodConnect {
		http.Error(w, "only CONNECT is allowed", http.StatusMethodNotAllowed)
		return
	}
	upstream, err := e.dial(r.Context(), r.Host)
	if err != nil {
		log.G(r.Context()).WithError(err).WithField("address", r.Host).Debug("failed to connect the API server to an address")
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer upstream.Close()
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return // the API server closed the connection
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if _, err := io.WriteString(conn, "HTTP/1.1 200 Connection established\r\n\r\n"); err != nil {
		return
	}
	pipe.Copy(&bufferedConn{conn, buffered.Reader}, upstream)
}

// Dial connects to an address on the way that the API server would take. It does not need Run.
func (e *Egress) Dial(ctx context.Context, address string) (net.Conn, error) {
	upstream, err := e.dial(ctx, address)
	if err != nil {
		return nil, err
	}
	if direct, ok := upstream.(net.Conn); ok {
		return direct, nil
	}
	return streamConn{upstream}, nil
}

func (e *Egress) dial(ctx context.Context, address string) (io.ReadWriteCloser, error) {
	if host, _, err := net.SplitHostPort(address); err == nil {
		if ip, err := netip.ParseAddr(host); err == nil {
			if node := e.nodeOf(ip); node != "" && e.hub.Connected(node) {
				through, err := e.hub.Dial(ctx, node, address)
				if !errors.Is(err, ErrNoTunnel) {
					return through, err
				}
			}
		}
	}
	return (&net.Dialer{Timeout: directTimeout, Control: e.control}).DialContext(ctx, "tcp", address)
}

// control applies Permit after names are resolved.
func (e *Egress) control(_, address string, _ syscall.RawConn) error {
	if e.Permit == nil {
		return nil
	}
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	return e.Permit(to.Addr())
}

package tunnel

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/containerd/log"
)

const (
	// Path is the HTTP path at which agents open tunnels.
	Path = "/v1-kelp/tunnel"
	// protocol is the name in the Upgrade header.
	protocol = "kelp-tunnel"
	// An idle tunnel is closed if the other side does not respond to a ping.
	idleBeforePing = 10 * time.Second
	pingTimeout    = 5 * time.Second
)

// ErrNoTunnel reports a node without a tunnel to this server.
var ErrNoTunnel = errors.New("the node has no tunnel to this server")

// Hub has the tunnels from agents to one server. It is safe for concurrent use.
type Hub struct {
	identify func(*http.Request) string

	mu    sync.Mutex
	nodes map[string]*http.ClientConn
}

// NewHub returns a hub without tunnels. Identify returns the node in the client certificate of a
// request, "" if there is none.
func NewHub(identify func(*http.Request) string) *Hub {
	return &Hub{identify: identify, nodes: map[string]*http.ClientConn{}}
}

// http2 returns the protocol in a tunnel. The connection below it already has TLS.
func http2() *http.Protocols {
	p := &http.Protocols{}
	p.SetUnencryptedHTTP2(true)
	return p
}

func pings() *http.HTTP2Config {
	return &http.HTTP2Config{SendPingTimeout: idleBeforePing, PingTimeout: pingTimeout}
}

// newClientConn makes this side of a connection the HTTP client.
func newClientConn(ctx context.Context, conn net.Conn) (*http.ClientConn, error) {
	transport := &http.Transport{
		Protocols: http2(), HTTP2: pings(), DisableCompression: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil },
	}
	return transport.NewClientConn(context.WithoutCancel(ctx), "http", "node:80")
}

// ServeHTTP opens a tunnel for an agent.
func (h *Hub) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	node := h.identify(r)
	if node == "" {
		http.Error(w, "only nodes can open a tunnel, with their certificate", http.StatusUnauthorized)
		return
	}
	if r.Header.Get("Upgrade") != protocol {
		http.Error(w, "the request needs the header Upgrade: "+protocol, http.StatusBadRequest)
		return
	}
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, "cannot upgrade the connection", http.StatusBadRequest)
		return
	}
	entry := log.G(r.Context()).WithField("node", node)
	_ = conn.SetDeadline(time.Time{}) // removes the one for the request
	if _, err := fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", protocol); err != nil {
		_ = conn.Close() // the agent connects again
		return
	}
	client, err := newClientConn(r.Context(), &bufferedConn{conn, buffered.Reader})
	if err != nil {
		entry.WithError(err).Warn("failed to open tunnel")
		_ = conn.Close()
		return
	}
	h.mu.Lock()
	old := h.nodes[node]
	h.nodes[node] = client
	h.mu.Unlock()
	if old != nil {
		closeWhenIdle(old)
	}
	entry.Debug("opened tunnel")
}

// closeWhenIdle closes a tunnel when no request uses it any more.
func closeWhenIdle(old *http.ClientConn) {
	closeIdle := func(c *http.ClientConn) {
		if c.InFlight() == 0 {
			_ = c.Close() // unused
		}
	}
	old.SetStateHook(closeIdle)
	closeIdle(old)
}

// Connected reports whether a node has a working tunnel.
func (h *Hub) Connected(node string) bool { return h.client(node) != nil }

func (h *Hub) client(node string) *http.ClientConn {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.nodes[node]
	if c != nil && c.Err() != nil {
		delete(h.nodes, node)
		return nil
	}
	return c
}

// Close closes all tunnels.
func (h *Hub) Close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.nodes {
		_ = c.Close() // agents connect again
	}
	clear(h.nodes)
}

// Nodes returns the names of connected nodes, sorted.
func (h *Hub) Nodes() []string {
	h.mu.Lock()
	names := slices.Sorted(maps.Keys(h.nodes))
	h.mu.Unlock()
	return slices.DeleteFunc(names, func(name string) bool { return !h.Connected(name) })
}

// Dial connects to an address, host:port, through the tunnel of a node.
func (h *Hub) Dial(ctx context.Context, node, address string) (io.ReadWriteCloser, error) {
	client := h.client(node)
	if client == nil {
		return nil, ErrNoTunnel
	}
	reader, writer := io.Pipe()
	// The request lasts as long as the connection. The context is only for dialing.
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, end)
	req := (&http.Request{Method: http.MethodConnect, URL: &url.URL{Scheme: "http", Host: address}, Host: address, Header: http.Header{}, Body: reader}).WithContext(life)
	res, err := client.RoundTrip(req)
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrNoTunnel, err) // the tunnel was just closed
	} else if res.StatusCode != http.StatusOK {
		reason, _ := io.ReadAll(io.LimitReader(res.Body, 1<<10)) // the status is enough without it
		_ = res.Body.Close()
		if err = fmt.Errorf("%s: %s", res.Status, reason); res.StatusCode == http.StatusForbidden {
			err = fmt.Errorf("%w: %s", errForeignAddress, reason)
		}
	}
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		end()
		return nil, fmt.Errorf("connect to %s through tunnel of node %s: %w", address, node, err)
	}
	return &stream{res.Body, writer, end}, nil
}

// Do sends a request without a body to kelp on a node. The caller must close the response's body.
func (h *Hub) Do(ctx context.Context, method, node, path, query string) (*http.Response, error) {
	return h.Forward((&http.Request{Method: method, URL: &url.URL{RawQuery: query}}).WithContext(ctx), node, path)
}

// Forward is like Do, with the method, query and body of a request. It sends none of its headers.
func (h *Hub) Forward(r *http.Request, node, path string) (*http.Response, error) {
	client := h.client(node)
	if client == nil {
		return nil, ErrNoTunnel
	}
	req := (&http.Request{Method: r.Method, URL: &url.URL{Scheme: "http", Host: node, Path: path, RawQuery: r.URL.RawQuery}, Host: node, Header: http.Header{}}).WithContext(r.Context())
	if r.ContentLength > 0 {
		req.Body, req.ContentLength = r.Body, r.ContentLength
	}
	res, err := client.RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoTunnel, err) // the tunnel was just closed
	}
	return res, nil
}

// stream is a connection through a tunnel.
type stream struct {
	io.ReadCloser
	*io.PipeWriter
	end context.CancelFunc
}

// Close ends both directions.
func (s *stream) Close() error {
	_ = s.PipeWriter.Close() // never fails
	err := s.ReadCloser.Close()
	s.end()
	return err
}

// CloseWrite ends the sending direction. The other direction stays open.
func (s *stream) CloseWrite() error { return s.PipeWriter.Close() }

// bufferedConn is a connection with data that was already read into a buffer.
type bufferedConn struct {
	net.Conn
	reader *bufio.Reader
}

// Read reads buffered data first.
func (c *bufferedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }

// CloseWrite ends the sending direction, or both if the connection cannot end only one.
func (c *bufferedConn) CloseWrite() error {
	if half, can := c.Conn.(interface{ CloseWrite() error }); can {
		return half.CloseWrite()
	}
	return c.Close()
}

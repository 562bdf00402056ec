package tunnel

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// cluster is a server with a Hub and an Egress, and an agent.
type cluster struct {
	hub    *Hub
	socket string
	stop   context.CancelFunc // stops the agent
}

func newCluster(t *testing.T, allow func(netip.Addr) bool) *cluster {
	t.Helper()
	w := &cluster{}
	w.hub = NewHub(func(r *http.Request) string { return r.TLS.ServerName })
	server := httptest.NewTLSServer(w.hub)
	t.Cleanup(server.Close)
	dir, err := os.MkdirTemp("", "tunnel") // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	w.socket = filepath.Join(dir, "egress.sock")
	egress := NewEgress(w.hub, w.socket, func(netip.Addr) string { return "example.com" })
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	agent := &Agent{
		Servers: func() []string { return []string{server.Listener.Addr().String()} },
		TLS:     func() (*tls.Config, error) { return &tls.Config{RootCAs: roots, ServerName: "example.com"}, nil },
		Allow:   allow,
	}
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	inner, stop := context.WithCancel(ctx)
	w.stop = stop
	for _, run := range []func() error{func() error { return egress.Run(ctx) }, func() error { return agent.Run(inner) }} {
		running.Go(func() {
			if err := run(); err != nil {
				t.Error(err)
			}
		})
	}
	t.Cleanup(func() {
		cancel()
		running.Wait()
	})
	if err := poll.Until(ctx, time.Minute, egress.Ready); err != nil {
		t.Fatal(err)
	}
	w.await(t)
	return w
}

func (w *cluster) await(t *testing.T) {
	t.Helper()
	if err := poll.Until(t.Context(), 20*time.Second, func(context.Context) error {
		if !w.hub.Connected("example.com") {
			return ErrNoTunnel
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

// connect connects to an address through the egress socket, as the API server does.
func (w *cluster) connect(t *testing.T, address string) (net.Conn, *bufio.Reader, error) {
	t.Helper()
	conn, err := net.Dial("unix", w.socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	if _, err := fmt.Fprintf(conn, "CONNECT %s HTTP/1.1\r\nHost: %s\r\n\r\n", address, address); err != nil {
		t.Fatal(err)
	}
	reader := bufio.NewReader(conn)
	res, err := http.ReadResponse(reader, &http.Request{Method: http.MethodConnect})
	if err != nil {
		t.Fatal(err)
	}
	if res.StatusCode != http.StatusOK {
		reason, _ := io.ReadAll(res.Body)
		return nil, nil, fmt.Errorf("%s: %s", res.Status, reason)
	}
	return conn, reader, nil
}

// echo starts a server that sends back what it receives.
func echo(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	t.Cleanup(func() {
		_ = l.Close()
		all.Wait()
	})
	all.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			all.Go(func() {
				_, _ = io.Copy(c, c)
				_ = c.Close()
			})
		}
	})
	return l.Addr().String()
}

func allowAll(netip.Addr) bool { return true }

func TestTunnelForwardsConcurrentConnections(t *testing.T) {
	t.Parallel()
	w, address := newCluster(t, allowAll), echo(t)
	var all sync.WaitGroup
	for i := range 20 {
		all.Go(func() {
			conn, reader, err := w.connect(t, address)
			if err != nil {
				t.Error(err)
				return
			}
			line := fmt.Sprintf("hello %d\n", i)
			if _, err := io.WriteString(conn, line); err != nil {
				t.Error(err)
			}
			if got, err := reader.ReadString('\n'); err != nil || got != line {
				t.Errorf("got %q, %v", got, err)
			}
			big := strings.Repeat("x", 1<<20)
			all.Go(func() {
				_, _ = io.WriteString(conn, big)
				_ = conn.(*net.UnixConn).CloseWrite()
			})
			if rest, err := io.ReadAll(reader); err != nil || len(rest) != len(big) {
				t.Errorf("got %d bytes, %v", len(rest), err)
			}
		})
	}
	all.Wait()
}

// A server can close its connection in the middle of a response, or to end one. The client keeps its
// side open until it has read the end.
func TestEndOfConnectionReachesTheClient(t *testing.T) {
	t.Parallel()
	w := newCluster(t, allowAll)
	conn, reader, err := w.connect(t, respondOnce(t, "the whole response"))
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.SetReadDeadline(time.Now().Add(25 * time.Second)) // before package pipe closes it, after 30 s
	if got, err := io.ReadAll(reader); err != nil || string(got) != "the whole response" {
		t.Errorf("the client got %q, %v", got, err)
	}
}

// kubectl exec sends pings. The API server drops the rest of the output if it cannot forward one.
func TestClientCanWriteUntilItHasReadTheResponse(t *testing.T) {
	t.Parallel()
	w := newCluster(t, allowAll)
	conn, reader, err := w.connect(t, respondOnce(t, "exit status"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := reader.Peek(1); err != nil {
		t.Fatal(err)
	}
	// This is more than all buffers hold, so a part is sent after the server has closed its connection.
	if _, err := conn.Write(make([]byte, 16<<20)); err != nil {
		t.Errorf("write after the end of the response: %v", err)
	}
	if got, err := io.ReadAll(reader); err != nil || string(got) != "exit status" {
		t.Errorf("the client got %q, %v", got, err)
	}
}

// respondOnce returns the address of a server that sends a text and closes the connection.
func respondOnce(t *testing.T, text string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); server.Wait() })
	server.Go(func() {
		if c, err := l.Accept(); err == nil {
			_, _ = io.WriteString(c, text)
			_ = c.Close()
		}
	})
	return l.Addr().String()
}

func TestAgentRejectsOtherAddresses(t *testing.T) {
	t.Parallel()
	w, address := newCluster(t, func(netip.Addr) bool { return false }), echo(t)
	if _, _, err := w.connect(t, address); err == nil || !strings.Contains(err.Error(), "neither this node's nor a pod's") {
		t.Errorf("an address of another machine: %v", err)
	}
	free := newCluster(t, allowAll)
	if _, _, err := free.connect(t, "127.0.0.1:1"); err == nil || !strings.Contains(err.Error(), "refused") {
		t.Errorf("a closed port: %v", err)
	}
}

func TestClosedTunnelIsReopened(t *testing.T) {
	t.Parallel()
	w, address := newCluster(t, allowAll), echo(t)
	w.hub.Close()
	w.await(t)
	if _, _, err := w.connect(t, address); err != nil {
		t.Errorf("after the tunnel was closed: %v", err)
	}
	w.stop()
	if err := poll.Until(t.Context(), 20*time.Second, func(context.Context) error {
		if w.hub.Connected("example.com") {
			return errors.New("the tunnel is still open")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.connect(t, address); err != nil {
		t.Errorf("without a tunnel: %v", err)
	}
}

func TestUnknownClientsGetNoTunnel(t *testing.T) {
	t.Parallel()
	hub := NewHub(func(*http.Request) string { return "" })
	response := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, Path, nil)
	r.Header.Set("Upgrade", protocol)
	hub.ServeHTTP(response, r)
	if response.Code != http.StatusUnauthorized {
		t.Errorf("status %d", response.Code)
	}
	known := NewHub(func(*http.Request) string { return "leaf" })
	response = httptest.NewRecorder()
	known.ServeHTTP(response, httptest.NewRequest(http.MethodGet, Path, nil))
	if response.Code != http.StatusBadRequest {
		t.Errorf("without an upgrade: status %d", response.Code)
	}
}

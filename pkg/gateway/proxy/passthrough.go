package proxy

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/backend"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
)

// errPassedThrough ends the handshake of a connection that a backend has served, or that was rejected.
var errPassedThrough = errors.New("the connection was passed to a backend")

// recordingListener accepts connections that can be passed to a backend after crypto/tls has read their
// first message.
type recordingListener struct{ net.Listener }

// Accept implements net.Listener.
func (l recordingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &recordingConn{Conn: c}, nil
}

// recordingConn stores what it reads until the server name is known. crypto/tls limits that.
type recordingConn struct {
	net.Conn
	start   []byte
	decided bool
	passed  atomic.Bool
}

// Read implements io.Reader.
func (c *recordingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if !c.decided {
		c.start = append(c.start, p[:n]...)
	}
	return n, err
}

// Close leaves a connection open that was passed to a backend. At a shutdown, http.Server would close it
// because it has sent no request.
func (c *recordingConn) Close() error {
	if c.passed.Load() {
		return nil
	}
	return c.Conn.Close()
}

// replayed is a connection that starts again with its first message.
type replayed struct {
	net.Conn
	all io.Reader
}

// Read implements io.Reader.
func (c replayed) Read(p []byte) (int, error) { return c.all.Read(p) }

// passThrough connects a client with the backend of a host that gets whole connections, or rejects it if
// the host serves no HTTP. It returns false at once for other hosts, and for HTTP/3. Otherwise it
// returns when the connection has ended.
func (p *port) passThrough(hello *tls.ClientHelloInfo, s *snapshot, host *table.Host) bool {
	accepted, ok := hello.Conn.(*recordingConn)
	if !ok {
		return false
	}
	start := accepted.start
	accepted.start, accepted.decided = nil, true
	if host == nil || host.Stream == nil || hello.ServerName == "" || s.settings[p.number].Closed {
		t := s.table.Port(p.number)
		rejected := t != nil && !t.ServesHTTP(host)
		if rejected {
			_ = accepted.Close()
		}
		return rejected
	}
	accepted.passed.Store(true)
	defer accepted.Conn.Close()
	p.active.Add(1)
	defer p.active.Add(-1)
	upstream, err := host.Stream.Dial(hello.Context(), host.Stream.Terminates)
	if err != nil {
		host.Stream.Route.Metrics.Fail(backend.ReasonOf(err), err)
		return true
	}
	defer upstream.Close()
	var client net.Conn = replayed{accepted.Conn, io.MultiReader(bytes.NewReader(start), accepted.Conn)}
	if host.Stream.Terminates {
		ended := tls.Server(client, &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{*s.tls.certificate(host, hello)}})
		if ended.Handshake() != nil {
			return true
		}
		client = ended
	}
	_ = client.SetDeadline(time.Time{}) // that of the handshake
	relay(client, upstream)
	return true
}

// relay copies in both directions until the backend has ended the connection, or the client has failed.
func relay(client, backend net.Conn) {
	var sending sync.WaitGroup
	sending.Go(func() {
		_, err := io.Copy(backend, client)
		if half, ok := backend.(interface{ CloseWrite() error }); ok && err == nil {
			_ = half.CloseWrite() // the client still reads the response
		} else {
			_ = backend.Close()
		}
	})
	_, _ = io.Copy(client, backend) // either side can leave
	_, _ = client.Close(), backend.Close()
	sending.Wait()
}

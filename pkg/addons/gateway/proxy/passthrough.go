package proxy

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/addons/gateway/proxy/table"
)

// errPassedThrough ends the handshake of a connection that a backend has served.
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
}

// Read implements io.Reader.
func (c *recordingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if !c.decided {
		c.start = append(c.start, p[:n]...)
	}
	return n, err
}

// passThrough connects a client with the backend of a host that does its own TLS. It returns false at
// once for other hosts, and for HTTP/3. Otherwise it returns when the connection has ended.
func (p *port) passThrough(hello *tls.ClientHelloInfo, host *table.Host) bool {
	client, ok := hello.Conn.(*recordingConn)
	if !ok {
		return false
	}
	start := client.start
	client.start, client.decided = nil, true
	if host == nil || host.Passthrough == nil || hello.ServerName == "" {
		return false
	}
	defer client.Close()
	backend, err := host.Passthrough.Dial(hello.Context())
	if err != nil {
		return true
	}
	defer backend.Close()
	_ = client.SetDeadline(time.Time{}) // that of the handshake
	var sending sync.WaitGroup
	sending.Go(func() {
		_, err := backend.Write(start)
		if err == nil {
			_, err = io.Copy(backend, client.Conn)
		}
		if half, ok := backend.(*net.TCPConn); ok && err == nil {
			_ = half.CloseWrite() // the client still reads the response
		} else {
			_ = backend.Close()
		}
	})
	_, _ = io.Copy(client.Conn, backend) // either side can leave
	_, _ = client.Close(), backend.Close()
	sending.Wait()
	return true
}

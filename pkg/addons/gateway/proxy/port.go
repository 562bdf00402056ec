package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	stdlog "log"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/caddyserver/caddy/v2"
	"github.com/quic-go/quic-go/http3"

	"github.com/kelp-project/kelp/pkg/addons/gateway/proxy/telemetry"
	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/servehttp2"
)

const (
	// headerTimeout is how long a client may take to send the headers of a request.
	headerTimeout = 30 * time.Second
	// clientIdleTime is how long a connection of a client stays open without requests. It is longer
	// than that of load balancers, so that these do not use a connection that the gateway closes.
	clientIdleTime = 10 * time.Minute
	maxHeaderBytes = 64 << 10
)

// shared is what all ports have in common.
type shared struct {
	host      string // IP address on which the ports listen, or empty
	current   atomic.Pointer[snapshot]
	metrics   *telemetry.Metrics
	accessLog *telemetry.AccessLog // or nil
	active    atomic.Int64         // requests and WebSockets
	draining  atomic.Bool
	trusted   trustedProxies
}

// silent ignores messages of net/http, which are about clients that make mistakes.
var silent = stdlog.New(io.Discard, "", 0)

// port accepts requests on a port of the pod.
type port struct {
	*shared
	number   int32
	protocol routing.Protocol
	http     *http.Server
	http3    *http3.Server // nil without TLS
	listener net.Listener
	quic     http3.QUICListener
	running  sync.WaitGroup
}

// openPort starts to accept requests on a port.
func openPort(ctx context.Context, s *shared, number int32, protocol routing.Protocol) (*port, error) {
	p := &port{shared: s, number: number, protocol: protocol}
	p.http = &http.Server{
		Handler: p, ReadHeaderTimeout: headerTimeout, IdleTimeout: clientIdleTime, MaxHeaderBytes: maxHeaderBytes,
		ErrorLog: silent, Protocols: &http.Protocols{},
	}
	p.http.Protocols.SetHTTP1(true)
	p.http.Protocols.SetUnencryptedHTTP2(true) // gRPC clients use it on ports without TLS
	if err := servehttp2.Enable(p.http); err != nil {
		return nil, err
	}
	address := caddy.NetworkAddress{Network: "tcp", Host: s.host, StartPort: uint(number), EndPort: uint(number)}
	listener, err := address.Listen(ctx, 0, net.ListenConfig{})
	if err != nil {
		return nil, fmt.Errorf("listen on TCP port %d: %w", number, err)
	}
	p.listener = listener.(net.Listener) //nolint:forcetypeassert // true for TCP
	if p.protocol == routing.HTTPS {
		config := p.tlsConfig()
		p.listener = tls.NewListener(p.listener, config)
		address.Network = "udp"
		if p.quic, err = address.ListenQUIC(ctx, 0, net.ListenConfig{}, config, nil, new(bool)); err != nil {
			_ = p.listener.Close()
			return nil, fmt.Errorf("listen on UDP port %d: %w", number, err)
		}
		p.http3 = &http3.Server{Handler: p, MaxHeaderBytes: maxHeaderBytes, IdleTimeout: clientIdleTime}
		p.running.Go(func() { _ = p.http3.ServeListener(p.quic) }) // ends with close
	}
	p.running.Go(func() { _ = p.http.Serve(p.listener) }) // ends with close
	return p, nil
}

// close stops to accept connections, and waits until the requests have ended or ctx is done.
func (p *port) close(ctx context.Context) error {
	var failed error
	var closing sync.WaitGroup
	if p.http3 != nil {
		closing.Go(func() {
			_ = p.quic.Close() // only stops to accept: Caddy closes the socket at the second call
			failed = p.http3.Shutdown(ctx)
			_ = p.quic.Close()
		})
	}
	err := p.http.Shutdown(ctx)
	closing.Wait()
	p.running.Wait()
	if err := errors.Join(err, failed); err != nil {
		return fmt.Errorf("close port %d: %w", p.number, err)
	}
	return nil
}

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
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"golang.org/x/time/rate"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/telemetry"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/servehttp2"
)

const (
	// headerTimeout is how long a client may take to send the headers of a request.
	headerTimeout = 30 * time.Second
	// clientIdleTime is how long a connection of a client stays open without requests. It is longer
	// than that of load balancers, so that these do not use a connection that the gateway closes.
	clientIdleTime = 10 * time.Minute
	maxHeaderBytes = 64 << 10
	// maxUnverifiedHandshakes is the number of QUIC handshakes per second without a check of the address.
	maxUnverifiedHandshakes = 1000
)

// shared is what all ports have in common.
type shared struct {
	host      string // IP address on which the ports listen, or empty
	current   atomic.Pointer[snapshot]
	metrics   *telemetry.Metrics
	accessLog *telemetry.AccessLog // or nil
	active    atomic.Int64         // requests, WebSockets, and connections that were passed through
	draining  atomic.Bool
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
	quic     *quic.EarlyListener
	udp      *quic.Transport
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
	address := net.JoinHostPort(s.host, strconv.Itoa(int(number)))
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("listen on TCP port %d: %w", number, err)
	}
	p.listener = acceptProxyProtocol(listener, func() trustedProxies { return s.current.Load().settings[number].ProxyProtocol })
	if p.protocol == routing.HTTPS {
		config := p.tlsConfig()
		p.listener = tls.NewListener(recordingListener{p.listener}, config)
		if err := p.listenQUIC(ctx, address, config); err != nil {
			_ = p.listener.Close()
			return nil, fmt.Errorf("listen on UDP port %d: %w", number, err)
		}
		p.http3 = &http3.Server{Handler: p, MaxHeaderBytes: maxHeaderBytes, IdleTimeout: clientIdleTime}
		p.running.Go(func() { _ = p.http3.ServeListener(p.quic) }) // ends with close
	}
	p.running.Go(func() { _ = p.http.Serve(p.listener) }) // ends with close
	return p, nil
}

// listenQUIC opens the socket for HTTP/3. It accepts no early data, which an attacker could replay.
func (p *port) listenQUIC(ctx context.Context, address string, config *tls.Config) error {
	socket, err := (&net.ListenConfig{}).ListenPacket(ctx, "udp", address)
	if err != nil {
		return err
	}
	// During a flood of handshakes, clients must first prove their address.
	unverified := rate.NewLimiter(maxUnverifiedHandshakes, maxUnverifiedHandshakes)
	p.udp = &quic.Transport{Conn: socket, VerifySourceAddress: func(net.Addr) bool { return !unverified.Allow() }}
	if p.quic, err = p.udp.ListenEarly(http3.ConfigureTLSConfig(config), &quic.Config{}); err != nil {
		_ = socket.Close()
	}
	return err
}

// stopAccepting frees the TCP port. Open connections stay.
func (p *port) stopAccepting() { _ = p.listener.Close() }

// close stops to accept connections, and waits until the requests have ended or ctx is done.
func (p *port) close(ctx context.Context) error {
	var failed error
	var closing sync.WaitGroup
	if p.http3 != nil {
		closing.Go(func() {
			_ = p.quic.Close() // only stops to accept
			failed = p.http3.Shutdown(ctx)
			_ = p.udp.Close()
			_ = p.udp.Conn.Close()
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

package backend

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"golang.org/x/net/http2"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const (
	// connectTimeout is the default time to connect to an endpoint, which responds within
	// milliseconds if its node runs.
	connectTimeout = 3 * time.Second
	// maxIdle is the number of connections to an endpoint that wait for the next request.
	maxIdle = 512
	// maxHeader is the maximum size of the headers of a response.
	maxHeader = 1 << 20
	// idleTime is how long an unused connection stays open. Many servers close them after a minute.
	idleTime = 50 * time.Second
)

// dialError is the error of a connection that was not established. The request was not sent, so
// another endpoint can serve it.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

type connectTimeoutKey struct{}

var dialer = net.Dialer{KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: silence, Interval: silence / 2, Count: 3}}

func dial(ctx context.Context, network, address string) (net.Conn, error) {
	return dialWith(ctx, &dialer, network, address)
}

func dialWith(ctx context.Context, dialer *net.Dialer, network, address string) (net.Conn, error) {
	e, _ := ctx.Value(targetKey{}).(*Endpoint)
	if e != nil && e.Address != address { // the context was derived from that of another request
		e = nil
	}
	if e.replaceable() { // http.Transport repeats a request whose connection was closed
		return nil, dialError{errSilent}
	}
	limit, _ := ctx.Value(connectTimeoutKey{}).(time.Duration)
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(limit, connectTimeout))
	defer cancel()
	c, err := dialer.DialContext(ctx, network, address)
	if !answered(err) && !errors.Is(err, context.Canceled) {
		e.suspect()
	}
	if err != nil {
		return nil, dialError{err}
	}
	if tcp, ok := c.(*net.TCPConn); ok {
		if e != nil {
			e.set.connections.Store(tcp, e.Address)
		}
		closeIfSilent(tcp, e, 0)
	}
	return c, nil
}

// dialFunc is the type of http.Transport.DialContext.
type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// dialExternal returns the function that connects to the address of a Service of type ExternalName.
func dialExternal(internal []netip.Prefix) dialFunc {
	checking := dialer
	checking.Control = func(_, resolved string, _ syscall.RawConn) error { // before any packet is sent
		if remote, err := netip.ParseAddrPort(resolved); err != nil || !isExternal(remote.Addr(), internal) {
			return fmt.Errorf("%s is an address of the node or of the cluster's pods and Services, and not allowed for external names", resolved)
		}
		return nil
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		return dialWith(ctx, &checking, network, address)
	}
}

// metadataAddresses are those of AWS, Google Cloud and Alibaba Cloud that are not link-local.
var metadataAddresses = []netip.Addr{
	netip.MustParseAddr("fd00:ec2::254"), netip.MustParseAddr("fd20:ce::254"), netip.MustParseAddr("100.100.100.200"),
}

// isExternal reports whether an external name may have an address. The owner of a DNS name must not
// reach services of the node with it, such as the metadata of a cloud, nor pods and Services whose
// network policies allow only the gateway.
func isExternal(a netip.Addr, internal []netip.Prefix) bool {
	a = a.Unmap().WithZone("")
	if slices.Contains(metadataAddresses, a) {
		return false
	}
	return !a.IsLoopback() && !a.IsUnspecified() && !a.IsLinkLocalUnicast() && !slices.ContainsFunc(internal, func(p netip.Prefix) bool { return p.Contains(a) })
}

// newTransport returns a transport for one kind of backends.
func newTransport() *http.Transport {
	return &http.Transport{
		DialContext: dial, DisableCompression: true, MaxIdleConnsPerHost: maxIdle, IdleConnTimeout: idleTime,
		MaxResponseHeaderBytes: maxHeader, TLSHandshakeTimeout: connectTimeout, ExpectContinueTimeout: time.Second,
	}
}

// Clients contains the connections to backends by their protocol.
type Clients struct {
	http1, http2, external, externalHTTP2, auth *http.Transport
	tls, authTLS                                tlsClients
}

// NewClients returns Clients without connections. External names cannot lead to the internal networks.
func NewClients(internal ...netip.Prefix) (*Clients, error) {
	c := &Clients{http1: newTransport(), http2: newTransport(), external: newTransport(), externalHTTP2: newTransport()}
	c.auth, c.tls.external, c.authTLS.external = newTransport(), dialExternal(internal), dialExternal(nil)
	c.auth.DialContext = c.authTLS.external
	c.external.DialContext, c.externalHTTP2.DialContext = c.tls.external, c.tls.external
	for _, t := range []*http.Transport{c.http2, c.externalHTTP2} {
		t.Protocols = &http.Protocols{}
		t.Protocols.SetUnencryptedHTTP2(true)
		if err := useHTTP2(t); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// useHTTP2 enables HTTP/2. It sends no pings, because gRPC servers close the connections of clients
// that do. TCP detects failed nodes.
func useHTTP2(t *http.Transport) error {
	//lint:ignore SA1019 its replacement is the implementation in net/http
	if err := http2.ConfigureTransport(t); err != nil {
		return fmt.Errorf("enable HTTP/2 for backends: %w", err)
	}
	return nil
}

// transports are the connections for a backend. WebSockets need HTTP/1.1.
type transports struct {
	scheme        string
	http, upgrade *http.Transport
}

// transports returns the connections for a backend. The certificate is for backends that require one,
// or nil.
func (c *Clients) transports(b *routing.Backend, certificate *tls.Certificate) (*transports, error) {
	switch {
	case b.TLS != nil:
		return c.tls.transports(b, certificate)
	case b.Protocol == routing.BackendH2C && b.Address != "":
		return &transports{"http", c.externalHTTP2, c.external}, nil
	case b.Protocol == routing.BackendH2C:
		return &transports{"http", c.http2, c.http1}, nil
	case b.Address != "":
		return &transports{"http", c.external, c.external}, nil
	}
	return &transports{"http", c.http1, c.http1}, nil
}

package proxy

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/pires/go-proxyproto"
)

// trustedProxies contains the addresses of proxies in front of the nodes.
type trustedProxies []netip.Prefix

func (t trustedProxies) contains(a netip.Addr) bool {
	return slices.ContainsFunc(t, func(p netip.Prefix) bool { return p.Contains(a.Unmap().WithZone("")) })
}

// restore sets the address of the client and whether it uses HTTPS, if a trusted proxy has sent the
// request. The client is the last address that is not a proxy: it can add others before its own,
// which restore removes. It reports whether the sender is trusted.
func (t trustedProxies) restore(r *http.Request) bool {
	if len(t) == 0 {
		return false
	}
	if from, err := netip.ParseAddrPort(r.RemoteAddr); err != nil || !t.contains(from.Addr()) {
		return false
	}
	addresses := strings.Split(strings.Join(r.Header["X-Forwarded-For"], ","), ",")
	first := len(addresses)
	for i, text := range slices.Backward(addresses) {
		a, err := parseForwarded(strings.TrimSpace(text))
		if err != nil {
			break
		}
		first, r.RemoteAddr = i, netip.AddrPortFrom(a, 0).String()
		if !t.contains(a) {
			break
		}
	}
	delete(r.Header, "X-Forwarded-For")
	if first < len(addresses) {
		r.Header.Set("X-Forwarded-For", strings.TrimSpace(strings.Join(addresses[first:], ",")))
	}
	if r.TLS == nil && forwardedFromHTTPS(r) {
		r.TLS = &tls.ConnectionState{}
	}
	return true
}

// forwardedFromHTTPS reports whether a proxy says that the client uses TLS. Traefik sends wss for
// WebSockets, and some proxies append their own protocol.
func forwardedFromHTTPS(r *http.Request) bool {
	first, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Proto"), ",")
	return strings.EqualFold(first, "https") || strings.EqualFold(first, "wss")
}

// parseForwarded parses an address of X-Forwarded-For. Some proxies add the port. Without its address,
// the client would count as the proxy, which a list may allow.
func parseForwarded(text string) (netip.Addr, error) {
	withPort, err := netip.ParseAddrPort(text)
	if err != nil {
		return netip.ParseAddr(text)
	}
	return withPort.Addr(), nil
}

// acceptProxyProtocol returns a listener whose connections from load balancers can start with the
// PROXY protocol. They need not, because health checks of load balancers often do not.
func acceptProxyProtocol(l net.Listener, balancers func() trustedProxies) net.Listener {
	return &proxyproto.Listener{Listener: l, ReadHeaderTimeout: headerTimeout, ConnPolicy: func(o proxyproto.ConnPolicyOptions) (proxyproto.Policy, error) {
		if from, ok := o.Upstream.(*net.TCPAddr); ok && balancers().contains(from.AddrPort().Addr()) {
			return proxyproto.USE, nil
		}
		return proxyproto.SKIP, nil
	}}
}

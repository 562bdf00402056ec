package proxy

import (
	"crypto/tls"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// trustedProxies contains the addresses of proxies in front of the nodes.
type trustedProxies []netip.Prefix

func (t trustedProxies) contains(a netip.Addr) bool {
	return slices.ContainsFunc(t, func(p netip.Prefix) bool { return p.Contains(a.Unmap().WithZone("")) })
}

// restore sets the address of the client and whether it uses HTTPS, if a trusted proxy has sent the
// request. The client is the last address that is not a proxy: it can add others before its own.
func (t trustedProxies) restore(r *http.Request) {
	if len(t) == 0 {
		return
	}
	if from, err := netip.ParseAddrPort(r.RemoteAddr); err != nil || !t.contains(from.Addr()) {
		return
	}
	addresses := strings.Split(strings.Join(r.Header["X-Forwarded-For"], ","), ",")
	for _, text := range slices.Backward(addresses) {
		a, err := netip.ParseAddr(strings.TrimSpace(text))
		if err != nil {
			break
		}
		r.RemoteAddr = netip.AddrPortFrom(a, 0).String()
		if !t.contains(a) {
			break
		}
	}
	if r.TLS == nil && strings.EqualFold(r.Header.Get("X-Forwarded-Proto"), "https") {
		r.TLS = &tls.ConnectionState{}
	}
}

package proxy

import (
	"crypto/tls"
	"net/http"
	"net/netip"
	"testing"
)

func TestTrustedProxiesReportTheClient(t *testing.T) {
	t.Parallel()
	trusted := trustedProxies{netip.MustParsePrefix("192.0.2.0/24"), netip.MustParsePrefix("2001:db8::/64")}
	for name, test := range map[string]struct {
		from, forwardedFor, proto string
		want                      string
		https                     bool
	}{
		"client without a proxy":        {"203.0.113.9:5000", "198.51.100.1", "https", "203.0.113.9:5000", false},
		"client of a proxy":             {"192.0.2.7:5000", "198.51.100.1", "https", "198.51.100.1:0", true},
		"client that forges an address": {"192.0.2.7:5000", "10.0.0.1, 198.51.100.1", "http", "198.51.100.1:0", false},
		"two proxies":                   {"[2001:db8::1]:5000", "198.51.100.1,192.0.2.8", "", "198.51.100.1:0", false},
		"request of the proxy itself":   {"192.0.2.7:5000", "", "", "192.0.2.7:5000", false},
		"client with a port":            {"192.0.2.7:5000", "198.51.100.1:4711", "", "198.51.100.1:0", false},
		"the same with IPv6":            {"192.0.2.7:5000", "[2001:db8:1::1]:4711", "", "[2001:db8:1::1]:0", false},
		"invalid address":               {"192.0.2.7:5000", "unknown, 192.0.2.8", "", "192.0.2.8:0", false},
	} {
		r := &http.Request{RemoteAddr: test.from, Header: http.Header{"X-Forwarded-Proto": {test.proto}}}
		if test.forwardedFor != "" {
			r.Header["X-Forwarded-For"] = []string{test.forwardedFor}
		}
		trusted.restore(r)
		if r.RemoteAddr != test.want || (r.TLS != nil) != test.https {
			t.Errorf("%s: %s, HTTPS %v", name, r.RemoteAddr, r.TLS != nil)
		}
	}
	r := &http.Request{RemoteAddr: "192.0.2.7:5000", TLS: &tls.ConnectionState{ServerName: "a"}, Header: http.Header{"X-Forwarded-Proto": {"https"}}}
	if trusted.restore(r); r.TLS.ServerName != "a" {
		t.Error("the connection of the proxy was replaced")
	}
}

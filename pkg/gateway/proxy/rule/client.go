package rule

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// urlOf returns the scheme and the port of the URL that the client used.
func urlOf(r *http.Request, l *routing.Listener) (scheme string, port int32) {
	switch {
	case r.TLS == nil:
		return schemeHTTP, l.PublicPort
	case l.Protocol == routing.HTTP: // a proxy in front of the gateway has accepted the TLS connection
		return schemeHTTPS, standardPort(schemeHTTPS)
	}
	return schemeHTTPS, l.PublicPort
}

// isForwarded reports whether a header looks like one of the gateway to applications that do not
// distinguish underscores from hyphens, such as those with CGI or WSGI.
func isForwarded(name string) bool {
	name = strings.ToLower(strings.ReplaceAll(name, "_", "-"))
	return strings.HasPrefix(name, "x-forwarded-") || name == "x-real-ip"
}

type trustedKey struct{}

// FromTrustedProxy marks a request whose X-Forwarded headers are correct.
func FromTrustedProxy(r *http.Request) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), trustedKey{}, true))
}

// clientOf returns the IP address of the client.
func clientOf(r *http.Request) string {
	client, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	return client
}

// setForwarded sets the headers from which applications learn the address of the client and the URL.
// It keeps those of a trusted proxy, and replaces those of others, because any client can set them.
func setForwarded(r *http.Request, m *table.Match) {
	h, trusted := r.Header, r.Context().Value(trustedKey{}) != nil
	for name := range h { // such as X-Forwarded-Client-Cert
		if !trusted && (name == "Forwarded" || strings.HasPrefix(name, "X-Forwarded-")) || strings.Contains(name, "_") && isForwarded(name) {
			delete(h, name)
		}
	}
	scheme, port := urlOf(r, m.Listener)
	values := [...]string{clientOf(r), r.Host, strconv.Itoa(int(port)), scheme}
	h["X-Real-Ip"] = values[0:1:1]
	for i, name := range [...]string{"X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Port", "X-Forwarded-Proto"} {
		if !trusted || h.Get(name) == "" {
			h[name] = values[i : i+1 : i+1]
		}
	}
}

// hopHeaders belong to a connection, and are not forwarded.
var hopHeaders = []string{"Connection", "Proxy-Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy-Authorization", "Te", "Trailer", "Transfer-Encoding", "Upgrade"}

// finishConnectionHeaders removes the headers that a client limits to its connection. This must happen
// before the gateway sets headers, because the client could remove these, too. Only Upgrade remains.
// With the protocol h2c, a client could send further requests that the rules do not apply to.
func finishConnectionHeaders(h http.Header) {
	upgrade := httpguts.HeaderValuesContainsToken(h["Connection"], "upgrade") && !httpguts.HeaderValuesContainsToken(h["Upgrade"], "h2c")
	for _, list := range h["Connection"] {
		for name := range strings.SplitSeq(list, ",") {
			if name = http.CanonicalHeaderKey(strings.TrimSpace(name)); !slices.Contains(hopHeaders, name) {
				delete(h, name)
			}
		}
	}
	delete(h, "Connection")
	if upgrade {
		h["Connection"] = []string{"Upgrade"}
	} else {
		delete(h, "Upgrade")
	}
}

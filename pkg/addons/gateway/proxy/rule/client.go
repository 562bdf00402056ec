package rule

import (
	"net"
	"net/http"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/addons/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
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

// setForwarded sets the headers from which applications learn the address of the client and the URL.
// It replaces those of the client, because any client can set them.
func setForwarded(r *http.Request, m *table.Match) {
	h := r.Header
	for name := range h { // such as X-Forwarded-Client-Cert
		if strings.HasPrefix(name, "X-Forwarded-") || strings.Contains(name, "_") && isForwarded(name) {
			delete(h, name)
		}
	}
	client, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		client = r.RemoteAddr
	}
	scheme, port := urlOf(r, m.Listener)
	values := [...]string{client, r.Host, strconv.Itoa(int(port)), scheme}
	h["X-Forwarded-For"], h["X-Real-Ip"] = values[0:1:1], values[0:1:1]
	h["X-Forwarded-Host"], h["X-Forwarded-Port"], h["X-Forwarded-Proto"] = values[1:2:2], values[2:3:3], values[3:4:4]
}

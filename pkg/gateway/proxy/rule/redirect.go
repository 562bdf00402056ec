package rule

import (
	"net"
	"net/http"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const (
	schemeHTTP  = "http"
	schemeHTTPS = "https"
)

// redirect answers requests with another location.
type redirect struct {
	*routing.Redirect
	path *pathChange
}

func newRedirect(r *routing.Redirect) (*redirect, error) {
	path, err := newPathChange(r.Path)
	return &redirect{r, path}, err
}

// toHTTPS redirects requests without TLS to the HTTPS port of the same host.
func toHTTPS(status int) step {
	d := &redirect{Redirect: &routing.Redirect{Scheme: schemeHTTPS, Status: status}}
	return func(x *exchange) bool {
		if x.r.TLS == nil {
			d.serve(x.w, x.r, x.m)
		}
		return x.r.TLS != nil
	}
}

// RedirectToHTTPS redirects a request that needs no route to the HTTPS port of the same host.
func RedirectToHTTPS(w http.ResponseWriter, r *http.Request, status int) {
	d := &redirect{Redirect: &routing.Redirect{Scheme: schemeHTTPS, Status: status}}
	d.serve(w, r, &table.Match{Listener: &routing.Listener{}})
}

func (d *redirect) serve(w http.ResponseWriter, r *http.Request, m *table.Match) {
	w.Header().Set("Location", d.location(r, m))
	w.WriteHeader(d.Status)
}

// location returns the new URL. Without a port, the Gateway API requires the port of the new scheme,
// or otherwise that of the listener.
func (d *redirect) location(r *http.Request, m *table.Match) string {
	scheme, port := urlOf(r, m.Listener)
	if d.Scheme != "" {
		scheme = strings.ToLower(d.Scheme)
		if standard := standardPort(scheme); standard != 0 {
			port = standard
		}
	}
	if d.Port != 0 {
		port = d.Port
	}
	host := d.Hostname
	if host == "" {
		host = r.Host
		if name, _, err := net.SplitHostPort(host); err == nil {
			host = name
		}
		host = strings.Trim(host, "[]")
	}
	switch {
	case port != standardPort(scheme):
		host = net.JoinHostPort(host, strconv.Itoa(int(port)))
	case strings.Contains(host, ":"):
		host = "[" + host + "]"
	}
	path := r.URL.EscapedPath()
	if d.path != nil {
		path = d.path.apply(path, m.Prefix)
	}
	if r.URL.RawQuery != "" {
		path += "?" + r.URL.RawQuery
	}
	return scheme + "://" + host + path
}

func standardPort(scheme string) int32 {
	switch scheme {
	case schemeHTTP:
		return 80
	case schemeHTTPS:
		return 443
	}
	return 0
}

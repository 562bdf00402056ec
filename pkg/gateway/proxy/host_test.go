package proxy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// respondingPort returns the handler that all versions of HTTP share, with one rule for all requests.
func respondingPort(t *testing.T) *port {
	t.Helper()
	f := start(t)
	f.route("site", routing.Rule{Steps: []routing.Step{{Respond: &routing.Response{Status: http.StatusOK}}}})
	p := &port{shared: &f.shared, number: f.http}
	f.eventually("the route is served", func() error {
		if p.current.Load().routes == 0 {
			return fmt.Errorf("port %d has no route", p.number)
		}
		return nil
	})
	return p
}

// Login services get the host as a part of a URL. The server for HTTP/3 accepts almost any text, and
// the others accept several colons and commas.
func TestInvalidHostsReachNoRule(t *testing.T) {
	t.Parallel()
	p := respondingPort(t)
	for want, hosts := range map[int][]string{
		http.StatusOK: {
			"", "app.example.com", "App.Example.com.:443", "app.example.com:", "my_app", "192.0.2.1:80", "[2001:db8::1]", "[2001:db8::1]:443",
		},
		http.StatusBadRequest: {
			"app.example.com:443/x", "app.example.com:443?x", "app.example.com:443#x", "app.example.com:x@public.example.com",
			"app.example.com/x", `app.example.com\x`, "app.example.com:https", "app.example.com:1:2", "app.example.com:65536",
			"public.example.com,app.example.com", "app.example.com x", "app.example.com..", ".example.com", "%61pp.example.com",
			"*.example.com", "[app.example.com]", "[2001:db8::1", "[2001:db8::1]x", "[2001:db8::1%/x]", "2001:db8::1", ":443",
		},
	} {
		for _, host := range hosts {
			r, w := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil), httptest.NewRecorder()
			r.Host, r.ProtoMajor = host, 3
			p.ServeHTTP(w, r)
			if w.Code != want {
				t.Errorf("the host %q got the status %d, want %d", host, w.Code, want)
			}
		}
	}
}

// The server for HTTP/3 leaves the header in the request. It would become the host of the request to a
// login service.
func TestRulesGetNoHostHeader(t *testing.T) {
	t.Parallel()
	r, w := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil), httptest.NewRecorder()
	r.Host, r.ProtoMajor = "app.example.com", 3
	r.Header.Set("Host", "app.example.com")
	respondingPort(t).ServeHTTP(w, r)
	if w.Code != http.StatusOK || r.Header["Host"] != nil {
		t.Errorf("the status is %d, and the rule got the header Host %q", w.Code, r.Header["Host"])
	}
}

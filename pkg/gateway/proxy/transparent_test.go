package proxy

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// wire is a connection on which a test writes requests as text.
type wire struct {
	*testing.T
	net.Conn
	responses *bufio.Reader
}

func dialWire(t *testing.T, port int32) *wire {
	t.Helper()
	c, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", fmt.Sprintf("%s:%d", loopback, port))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	return &wire{t, c, bufio.NewReader(c)}
}

func (w *wire) send(text string) {
	w.Helper()
	if _, err := io.WriteString(w.Conn, text); err != nil {
		w.Fatal(err)
	}
}

func (w *wire) response() *http.Response {
	w.Helper()
	r, err := http.ReadResponse(w.responses, nil)
	if err != nil {
		w.Fatal(err)
	}
	return r
}

// echoed sends a request, and returns the status and what the backend received.
func (w *wire) echoed(text string) (int, received) {
	w.Helper()
	w.send(text)
	r := w.response()
	body, _ := io.ReadAll(r.Body)
	var got received
	_ = json.Unmarshal(body, &got) // other responses have other texts
	return r.StatusCode, got
}

// serveAll publishes rules, by default one for all paths, that lead to a handler.
func (f *fixture) serveAll(handler http.HandlerFunc, rules ...routing.Rule) {
	f.service("web", backendFor(f.T, handler))
	f.service("probe", backendFor(f.T, echo))
	f.route("web", append(rules, prefix("/", "web"), prefix("/probe", "probe"))...)
	f.eventually("the route is served", func() error { return status(isolated.Get(f.url(f.http, "/probe"))) })
}

func TestStreamsSendTheirHeadersBeforeTheFirstEvent(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.serveAll(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Link", "</style.css>")
		w.WriteHeader(http.StatusEarlyHints)
		w.Header().Set("Content-Type", "text/event-stream")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	c := dialWire(t, f.http)
	c.send("GET / HTTP/1.1\r\nHost: app.example.com\r\n\r\n")
	if early, final := c.response(), c.response(); early.StatusCode != http.StatusEarlyHints || final.Header.Get("Content-Type") != "text/event-stream" {
		t.Errorf("got %s, then %s with %v", early.Status, final.Status, final.Header)
	}
}

func TestResponsesCanStartDuringTheUpload(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.serveAll(func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		_ = control.EnableFullDuplex()
		for lines := bufio.NewScanner(r.Body); lines.Scan(); _ = control.Flush() {
			fmt.Fprintln(w, lines.Text())
		}
	})
	c := dialWire(t, f.http)
	c.send("POST / HTTP/1.1\r\nHost: app.example.com\r\nTransfer-Encoding: chunked\r\n\r\n4\r\none\n\r\n")
	r := c.response()
	c.send("4\r\ntwo\n\r\n0\r\n\r\n")
	if body, err := io.ReadAll(r.Body); string(body) != "one\ntwo\n" {
		t.Errorf("got %q, %v", body, err)
	}
}

func TestEncodedPathsArriveAsSentOrAreRejected(t *testing.T) {
	t.Parallel()
	f := start(t)
	closed := prefix("/admin")
	closed.Status = http.StatusForbidden
	f.serveAll(echo, closed)
	c := dialWire(t, f.http)
	for target, want := range map[string]int{
		"/files/docs%2F..%2Fa.txt/raw": 200, "/a|b%2Fc": 200, "/caf\u00e9%2f%41": 200, "/a?": 200,
		"/%61dmin": 403, "/a/%2e%2e/admin": 403, "//admin": 403, "/a%2F..%2Fadmin": 400, "/admin/..%2Fa": 400, "//admin/..%2Fa": 400,
	} {
		if code, got := c.echoed("GET " + target + " HTTP/1.1\r\nHost: app.example.com\r\n\r\n"); code != want || code == 200 && got.URI != target {
			t.Errorf("%s has the status %d and arrives as %q, want %d", target, code, got.URI, want)
		}
	}
}

func TestOnlyTrustedProxiesDescribeTheClient(t *testing.T) {
	t.Parallel()
	local := []netip.Prefix{netip.MustParsePrefix(loopback + "/32")}
	sent := map[string]string{
		"X-Forwarded-Host": "outer.example.com:8443", "X-Forwarded-Port": "8443", "X-Forwarded-Proto": "https", "X-Forwarded-Prefix": "/app",
		"X-Forwarded-User": "ann", "Forwarded": "for=203.0.113.7", "X-Forwarded-For": "203.0.113.7, " + loopback,
	}
	text := "GET / HTTP/1.1\r\nHost: app.example.com\r\nX-Forwarded-For: 198.51.100.1\r\n" // the client has forged this one
	for name, value := range sent {
		text += name + ": " + value + "\r\n"
	}
	for _, trusted := range [][]netip.Prefix{local, nil} {
		f := start(t, func(o *Options) { o.TrustedProxies = trusted })
		f.serveAll(echo)
		_, got := dialWire(t, f.http).echoed(text + "\r\n")
		for name, value := range sent {
			if (got.Header.Get(name) == value) != (trusted != nil) {
				t.Errorf("with the trusted proxies %v, the backend got %s: %q", trusted, name, got.Header.Get(name))
			}
		}
	}
}

// The text is version 1 of the protocol, from section 2.1 of HAProxy's proxy-protocol.txt.
func TestOnlyListedBalancersCanSendTheProxyProtocol(t *testing.T) {
	t.Parallel()
	const header, request = "PROXY TCP4 203.0.113.7 192.0.2.1 56324 80\r\n", "GET / HTTP/1.1\r\nHost: app.example.com\r\n\r\n"
	for balancers, want := range map[string]string{loopback + "/32": "203.0.113.7", "192.0.2.0/24": ""} {
		f := start(t, func(o *Options) { o.ProxyProtocol = []netip.Prefix{netip.MustParsePrefix(balancers)} })
		f.serveAll(echo) // its probe has no header
		if code, got := dialWire(t, f.http).echoed(header + request); got.Header.Get("X-Forwarded-For") != want || want == "" && code != http.StatusBadRequest {
			t.Errorf("with the load balancers %s: status %d, headers %v", balancers, code, got.Header)
		}
	}
}

package rule

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/backend"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// suite serves rules without listeners.
type suite struct {
	*testing.T
	*Compiler
}

func newSuite(t *testing.T) *suite {
	t.Helper()
	clients, err := backend.NewClients()
	if err != nil {
		t.Fatal(err)
	}
	s := &suite{T: t, Compiler: &Compiler{Services: backend.NewServices(), Clients: clients, Mirrors: NewMirrors()}}
	t.Cleanup(s.Mirrors.Wait)
	return s
}

// service starts a pod of a Service that responds with what it received.
func (s *suite) service(name string, handler http.HandlerFunc) {
	if handler == nil {
		handler = func(w http.ResponseWriter, r *http.Request) {
			for header := range strings.SplitSeq(r.Header.Get("X-Echo-Set-Header"), ",") {
				if key, value, ok := strings.Cut(header, ":"); ok {
					w.Header().Add(key, value)
				}
			}
			_ = json.NewEncoder(w).Encode(map[string]any{"pod": name, "path": r.RequestURI, "host": r.Host, "headers": r.Header})
		}
	}
	server := httptest.NewServer(handler)
	s.Cleanup(server.Close)
	address := netip.MustParseAddrPort(server.Listener.Addr().String())
	port, portName, protocol := int32(address.Port()), "", corev1.ProtocolTCP
	s.Services.Update(&discoveryv1.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprintf("%s-%d", name, port), Labels: map[string]string{discoveryv1.LabelServiceName: name}},
		AddressType: discoveryv1.AddressTypeIPv4, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{address.Addr().String()}}},
		Ports: []discoveryv1.EndpointPort{{Name: &portName, Port: &port, Protocol: &protocol}},
	})
}

func to(name string, weight int32, filters ...routing.Filter) routing.Backend {
	return routing.Backend{Weight: weight, Namespace: "shop", Service: name, Filters: filters}
}

// answer is the response to a request, with what the pod received.
type answer struct {
	*httptest.ResponseRecorder
	Pod, Path, Host string
	Headers         http.Header
}

// serve sends a request to a rule for a path.
func (s *suite) serve(rule routing.Rule, method, target, headers string) answer {
	s.Helper()
	prefix, _, _ := strings.Cut(strings.TrimPrefix(target, "http://app.example.com"), "?")
	if rule.Matches == nil {
		rule.Matches = []routing.Match{{Path: &routing.ValueMatch{Type: routing.Prefix, Value: prefix}}}
	}
	rule.ConnectTimeout = time.Minute // the default is too short for a busy machine
	route := &routing.Route{Rules: []routing.Rule{rule}, Attachments: []routing.Attachment{{Parent: "Ingress", Listener: "http"}}}
	handlers, err := s.Compile(route)
	if err != nil {
		s.Fatal(err)
	}
	compiled, err := table.NewRoute(route, handlers)
	if err != nil {
		s.Fatal(err)
	}
	listener := &routing.Listener{Parent: "Ingress", Name: "http", Port: 80, PublicPort: 80, Protocol: routing.HTTP}
	r := httptest.NewRequestWithContext(s.Context(), method, target, strings.NewReader(""))
	r.Body = http.NoBody
	for line := range strings.Lines(headers) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		switch name {
		case "":
		case "TLS":
			r.TLS = &tls.ConnectionState{}
			listener.PublicPort, listener.Protocol = 443, routing.HTTPS
		case "Proxy":
			r.TLS = &tls.ConnectionState{}
		case "Port":
			_, _ = fmt.Sscan(value, &listener.PublicPort)
		case "Body":
			r.Body, r.ContentLength = io.NopCloser(strings.NewReader(value)), int64(len(value))
		default:
			r.Header.Add(name, value)
		}
	}
	m, status := table.New([]*routing.Listener{listener}, []*table.Route{compiled}).Port(80).Find(r)
	if m == nil {
		s.Fatalf("%s has no match: %d", target, status)
	}
	a := answer{ResponseRecorder: httptest.NewRecorder()}
	m.Serve(a, r)
	_ = json.Unmarshal(a.Body.Bytes(), &a) // other responses have other texts
	return a
}

const site = "http://app.example.com"

func TestHeaderFilters(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	s.service("web", nil)
	change := &routing.HeaderChange{
		Set: []routing.Header{{Name: "X-Header-Set", Value: "set"}}, Add: []routing.Header{{Name: "x-header-ADD", Value: "added"}}, Remove: []string{"x-header-remove"},
	}
	rule := routing.Rule{Filters: []routing.Filter{{RequestHeaders: change}, {ResponseHeaders: change}}, Backends: []routing.Backend{to("web", 1, routing.Filter{
		RequestHeaders: &routing.HeaderChange{Set: []routing.Header{{Name: "Backend", Value: "web"}}},
	})}}
	old := "X-Header-Set: old\nX-Header-Add: old\nX-Header-Remove: old\nConnection: X-Hop\nX-Hop: yes\nX-Echo-Set-Header: X-Header-Set:old,X-Header-Add:old,X-Header-Remove:old,Connection:X-Hop,X-Hop:yes"
	for _, body := range []string{"", "\nBody: with a body"} {
		got := s.serve(rule, http.MethodGet, site+"/", old+body)
		for what, h := range map[string]http.Header{"request": got.Headers, "response": got.Header()} {
			if set, added, removed, hop := h.Get("X-Header-Set"), h.Values("X-Header-Add"), h.Get("X-Header-Remove"), h.Get("X-Hop"); set != "set" || !slices.Equal(added, []string{"old", "added"}) || removed != "" || hop != "" {
				t.Errorf("the %s has the headers %v", what, h)
			}
		}
		if got.Headers.Get("Backend") != "web" {
			t.Errorf("the filter of the backend was not applied: %v", got.Headers)
		}
	}
}

func TestClientsCannotChangeHeadersOfTheGateway(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	s.service("web", nil)
	rule := routing.Rule{Backends: []routing.Backend{to("web", 1)}, Filters: []routing.Filter{{RequestHeaders: &routing.HeaderChange{Set: []routing.Header{{Name: "X-Tenant", Value: "shop"}}}}}}
	forged := "Connection: close, X-Real-Ip, X-Forwarded-For, X-Forwarded-Port, X-Tenant\nX-Forwarded-For: 203.0.113.9\nX_forwarded_for: 203.0.113.9\nX_real-Ip: 203.0.113.9"
	for _, body := range []string{"", "\nBody: with a body"} {
		got := s.serve(rule, http.MethodGet, site+"/", forged+body).Headers
		if got.Get("X-Forwarded-For") != "192.0.2.1" || got.Get("X-Real-Ip") != "192.0.2.1" || got.Get("X-Forwarded-Port") != "80" || got.Get("X-Tenant") != "shop" {
			t.Errorf("a client has removed headers: %v", got)
		}
		for name, values := range got {
			if strings.Contains(name, "_") {
				t.Errorf("a client has set %s to %s", name, values)
			}
		}
	}
	// With h2c, the client could send requests that the rules do not apply to.
	if got := s.serve(rule, http.MethodGet, site+"/", "Connection: Upgrade, HTTP2-Settings\nUpgrade: h2c\nHttp2-Settings: AAMAAABk"); got.Headers.Get("Upgrade")+got.Headers.Get("Http2-Settings") != "" {
		t.Errorf("a client can change the protocol: %v", got.Headers)
	}
}

// An external name can lead to the gateway again.
func TestRequestsDoNotLoop(t *testing.T) {
	t.Parallel()
	h := http.Header{"Via": {"1.1 other"}}
	for range maxHops {
		if !noteHop(h) {
			t.Fatalf("rejected: %v", h)
		}
	}
	if noteHop(h) {
		t.Errorf("a loop is not detected: %v", h)
	}
}

func TestRewrites(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	s.service("web", nil)
	text := func(s string) *string { return &s }
	for _, c := range []struct {
		match, path string
		change      routing.PathChange
		want        string
	}{
		// The table of the Gateway API.
		{"/foo", "/foo/bar", routing.PathChange{Prefix: text("/xyz")}, "/xyz/bar"}, {"/foo", "/foo/bar", routing.PathChange{Prefix: text("/xyz/")}, "/xyz/bar"},
		{"/foo/", "/foo/bar", routing.PathChange{Prefix: text("/xyz")}, "/xyz/bar"}, {"/foo", "/foo", routing.PathChange{Prefix: text("/xyz")}, "/xyz"},
		{"/foo", "/foo/", routing.PathChange{Prefix: text("/xyz")}, "/xyz/"}, {"/foo", "/foo/bar", routing.PathChange{Prefix: text("")}, "/bar"},
		{"/foo", "/foo/", routing.PathChange{Prefix: text("/")}, "/"}, {"/foo", "/foo", routing.PathChange{Prefix: text("/")}, "/"},
		{"/foo", "/foo/a%2Fb?x=1", routing.PathChange{Prefix: text("/")}, "/a%2Fb?x=1"},
		{"/full", "/full/one/two?x=1", routing.PathChange{Full: text("/one")}, "/one?x=1"},
		{"/api", "/api/v1/users", routing.PathChange{Full: text("/${2}"), Pattern: "(?i)^(?:/api(/|$)(.*)).*"}, "/v1/users"},
		{"/api", "/api", routing.PathChange{Full: text("/${2}"), Pattern: "(?i)^(?:/api(/|$)(.*)).*"}, "/"},
	} {
		rule := routing.Rule{
			Matches: []routing.Match{{Path: &routing.ValueMatch{Type: routing.Prefix, Value: c.match}}}, Backends: []routing.Backend{to("web", 1)},
			Filters: []routing.Filter{{Rewrite: &routing.Rewrite{Hostname: "one.example.org", Path: &c.change}}},
		}
		if got := s.serve(rule, http.MethodGet, site+c.path, ""); got.Path != c.want || got.Host != "one.example.org" || got.Headers.Get("X-Forwarded-Host") != "app.example.com" {
			t.Errorf("%s with the prefix %s is forwarded to %s%s, want %s", c.path, c.match, got.Host, got.Path, c.want)
		}
	}
}

func TestRedirects(t *testing.T) {
	t.Parallel()
	s, prefix := newSuite(t), "/new"
	for _, c := range []struct {
		redirect routing.Redirect
		headers  string
		want     string
	}{
		{routing.Redirect{Hostname: "example.org"}, "", "http://example.org/old?x=1"},
		{routing.Redirect{Hostname: "example.org"}, "Port: 8080", "http://example.org:8080/old?x=1"},
		{routing.Redirect{Port: 80}, "Port: 8080", site + "/old?x=1"},
		{routing.Redirect{Port: 8083}, "", site + ":8083/old?x=1"},
		{routing.Redirect{Scheme: "https"}, "Port: 8080", "https://app.example.com/old?x=1"},
		{routing.Redirect{Scheme: "https", Port: 8443}, "", "https://app.example.com:8443/old?x=1"},
		{routing.Redirect{Scheme: "https", Port: 443}, "", "https://app.example.com/old?x=1"},
		{routing.Redirect{}, "TLS: yes", "https://app.example.com/old?x=1"},
		{routing.Redirect{}, "Proxy: with HTTPS", "https://app.example.com/old?x=1"},
		{routing.Redirect{Scheme: "http"}, "TLS: yes", site + "/old?x=1"},
		{routing.Redirect{Path: &routing.PathChange{Prefix: &prefix}}, "", site + "/new?x=1"},
		{routing.Redirect{Path: &routing.PathChange{Full: &prefix}}, "", site + "/new?x=1"},
	} {
		c.redirect.Status = http.StatusSeeOther
		got := s.serve(routing.Rule{Filters: []routing.Filter{{Redirect: &c.redirect}}}, http.MethodPost, site+"/old?x=1", c.headers)
		if location := got.Header().Get("Location"); location != c.want || got.Code != http.StatusSeeOther {
			t.Errorf("%+v %s leads to %s with the status %d, want %s", c.redirect, c.headers, location, got.Code, c.want)
		}
	}
	got := s.serve(routing.Rule{RedirectHTTPS: http.StatusPermanentRedirect}, http.MethodGet, site+"/old?x=1", "")
	if location := got.Header().Get("Location"); location != "https://app.example.com/old?x=1" || got.Code != http.StatusPermanentRedirect {
		t.Errorf("the redirect to HTTPS leads to %s with the status %d", location, got.Code)
	}
}

func TestWeights(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	for _, name := range []string{"v1", "v2", "v3"} {
		s.service(name, nil)
	}
	counts := map[string]int{}
	rule := routing.Rule{Backends: []routing.Backend{to("v1", 70), to("v2", 30), to("v3", 0)}}
	for range 500 {
		counts[s.serve(rule, http.MethodGet, site+"/", "").Pod]++
	}
	if counts["v1"] < 290 || counts["v1"] > 410 || counts["v3"] != 0 || counts["v1"]+counts["v2"] != 500 {
		t.Errorf("the backends got %v of 500 requests, want 70%%, 30%% and none", counts)
	}
}

func TestStatusesWithoutBackend(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	for want, rule := range map[int]routing.Rule{
		500: {}, 404: {Status: 404}, 503: {Backends: []routing.Backend{to("empty", 1)}}, 501: {Backends: []routing.Backend{{Weight: 1, Status: 501}}},
	} {
		if got := s.serve(rule, http.MethodGet, site+"/", ""); got.Code != want {
			t.Errorf("got the status %d, want %d", got.Code, want)
		}
	}
	if got := s.serve(routing.Rule{Backends: []routing.Backend{to("empty", 0)}}, http.MethodGet, site+"/", ""); got.Code != 500 {
		t.Errorf("backends without weight have the status %d, want 500", got.Code)
	}
}

func TestTimeouts(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	s.service("slow", func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	})
	for name, rule := range map[string]routing.Rule{"request": {RequestTimeout: 1}, "backend": {BackendTimeout: time.Millisecond}, "idle": {IdleTimeout: time.Millisecond}} {
		rule.Backends = []routing.Backend{to("slow", 1)}
		for _, body := range []string{"", "Body: text"} {
			if got := s.serve(rule, http.MethodGet, site+"/", body); got.Code != http.StatusGatewayTimeout {
				t.Errorf("the %s timeout has the status %d, want 504", name, got.Code)
			}
		}
	}
}

func TestRetries(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	var attempts atomic.Int32
	s.service("flaky", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if int(attempts.Add(1)) <= len(r.URL.Query()["fail"]) {
			w.WriteHeader(http.StatusInternalServerError)
		}
		_, _ = w.Write(body)
	})
	for _, c := range []struct {
		query, method, body string
		retry               *routing.Retry
		want                int
	}{
		{"fail&fail", http.MethodGet, "", &routing.Retry{Attempts: 3, Statuses: []int{500}}, 200},
		{"fail&fail&fail&fail", http.MethodGet, "", &routing.Retry{Attempts: 3, Statuses: []int{500}}, 500},
		{"fail", http.MethodGet, "", &routing.Retry{Attempts: 3, Statuses: []int{503}}, 500},
		{"fail", http.MethodGet, "", nil, 500},
		{"fail&fail", http.MethodPost, "order", &routing.Retry{Attempts: 2, Backoff: time.Millisecond, Statuses: []int{500}}, 200},
	} {
		attempts.Store(0)
		got := s.serve(routing.Rule{Retry: c.retry, Backends: []routing.Backend{to("flaky", 1)}}, c.method, site+"/?"+c.query, "Body: "+c.body)
		if got.Code != c.want || got.ResponseRecorder.Body.String() != c.body {
			t.Errorf("%s %s with %+v: status %d after %d attempts with the body %q, want %d", c.method, c.query, c.retry, got.Code, attempts.Load(), got.ResponseRecorder.Body, c.want)
		}
	}
}

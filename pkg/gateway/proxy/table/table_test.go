package table

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const gateway = "Gateway/shop/web"

// rule is a handler with a name.
type rule string

func (rule) Serve(http.ResponseWriter, *http.Request, *Match) {}

// add returns a route with one rule for each match. The handlers have the names of the matches.
func add(t *testing.T, kind string, attachments []routing.Attachment, hostnames []string, matches map[string]routing.Match) *Route {
	t.Helper()
	r := &routing.Route{Kind: kind, Namespace: "shop", Name: kind, Attachments: attachments}
	var handlers []Handler
	for name, m := range matches {
		r.Rules = append(r.Rules, routing.Rule{Hostnames: hostnames, Matches: []routing.Match{m}})
		handlers = append(handlers, rule(name))
	}
	compiled, err := NewRoute(r, handlers)
	if err != nil {
		t.Fatal(err)
	}
	return compiled
}

func withPath(kind routing.MatchType, value string) routing.Match {
	return routing.Match{Path: &routing.ValueMatch{Type: kind, Value: value}}
}

// find returns the name of the rule for a request, or the status.
func find(t *testing.T, table *Table, target string, change func(*http.Request)) string {
	t.Helper()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, target, nil)
	if change != nil {
		change(r)
	}
	m, status := table.Port(80).Find(r)
	if m == nil {
		return http.StatusText(status)
	}
	return string(m.Route.handlers[m.rule].(rule))
}

func http80(parent, name, hostname string) *routing.Listener {
	return &routing.Listener{Parent: parent, Name: name, Port: 80, PublicPort: 80, Protocol: routing.HTTP, Hostname: hostname}
}

func TestMatchPriority(t *testing.T) {
	t.Parallel()
	matches := map[string]routing.Match{
		"all": withPath(routing.Prefix, "/"), "v2": withPath(routing.Prefix, "/v2/"), "v2 exact": withPath(routing.Exact, "/v2/exact"), "deep": withPath(routing.Prefix, "/v2/deep/path"),
		"regular": withPath(routing.RegularExpression, "(?i)^(?:/api(/|$)(.*)).*"), "numbers": withPath(routing.RegularExpression, "/api/[0-9]+"),
	}
	post, header, headers, query := withPath(routing.Prefix, "/"), withPath(routing.Prefix, "/"), withPath(routing.Prefix, "/"), withPath(routing.Prefix, "/")
	post.Method = http.MethodPost
	header.Headers = []routing.ValueMatch{{Name: "version", Value: "two"}}
	headers.Headers = []routing.ValueMatch{{Name: "version", Value: "two"}, {Name: "color", Type: routing.RegularExpression, Value: "o.*e"}}
	query.Query = []routing.ValueMatch{{Name: "animal", Value: "whale"}}
	matches["post"], matches["header"], matches["headers"], matches["query"] = post, header, headers, query
	table := New([]*routing.Listener{http80(gateway, "http", "")}, []*Route{add(t, "HTTPRoute", []routing.Attachment{{Parent: gateway, Listener: "http"}}, nil, matches)})
	for _, c := range []struct {
		target, headers, want string
	}{
		{"/", "", "all"}, {"/v2", "", "v2"}, {"/v2/", "", "v2"}, {"/v2example", "", "all"}, {"/v2/exact", "", "v2 exact"}, {"/v2/exact/", "", "v2"}, {"/V2", "", "all"},
		{"/v2/deep/path/x", "", "deep"}, {"/API/x", "", "regular"}, {"/apix", "", "all"}, {"/api/12", "", "numbers"}, {"/api/12a", "", "regular"},
		{"/", "Version: two", "header"}, {"/", "Version: two, Color: orange", "headers"}, {"/", "Version: two, Color: red", "header"}, {"/?animal=whale", "Version: two", "header"},
		{"/?x=1&animal=whale&animal=dog", "", "query"}, {"/?animal=whaledolphin", "", "all"}, {"/?ANIMAL=whale", "", "all"},
		// Backends resolve these paths, so they must not avoid a rule.
		{"/x/../v2/exact", "", "v2 exact"}, {"//v2/exact", "", "v2 exact"}, {"/x/%2e%2e/v2/exact", "", "v2 exact"}, {"/v2/./exact", "", "v2 exact"}, {"/.well-known/x", "", "all"},
	} {
		got := find(t, table, c.target, func(r *http.Request) {
			for _, h := range strings.Split(c.headers, ", ") {
				if name, value, ok := strings.Cut(h, ": "); ok {
					r.Header.Set(name, value)
				}
			}
		})
		if got != c.want {
			t.Errorf("%s %s is served by %q, want %q", c.target, c.headers, got, c.want)
		}
	}
	if got := find(t, table, "/v2", func(r *http.Request) { r.Method = http.MethodPost }); got != "v2" {
		t.Errorf("a POST request for /v2 is served by %q, want v2", got)
	}
	if got := find(t, table, "/", func(r *http.Request) { r.Method = http.MethodPost }); got != "post" {
		t.Errorf("a POST request is served by %q, want post", got)
	}
}

func TestBackendsReceiveTheCheckedPath(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]string{
		"/a/../b/": "/b/", "/a/..": "/", "//a//b": "//a//b", "/https://example.com/": "/https://example.com/", "/a%2Fb": "/a%2Fb", "/a/..%2Fb": "/a/..%2Fb",
		"/a/%2e%2E/b%2Fc": "/b%2Fc", "/a|b%2Fc": "/a%7Cb%2Fc", "/../a/./": "/a/", "/a//../b": "/b",
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://x"+target, nil)
		cleanPath(r.URL)
		if got := r.URL.EscapedPath(); got != want {
			t.Errorf("%s is forwarded as %s, want %s", target, got, want)
		}
	}
}

func TestOldestRouteHasPriority(t *testing.T) {
	t.Parallel()
	attached := []routing.Attachment{{Parent: gateway, Listener: "http"}}
	newer, older := add(t, "A", attached, nil, map[string]routing.Match{"newer": {}}), add(t, "B", attached, nil, map[string]routing.Match{"older": {}})
	newer.Created, older.Created = time.Unix(2, 0), time.Unix(1, 0)
	if got := find(t, New([]*routing.Listener{http80(gateway, "http", "")}, []*Route{newer, older}), "/", nil); got != "older" {
		t.Errorf("the request is served by %q, want that of the older route", got)
	}
}

func TestHostnames(t *testing.T) {
	t.Parallel()
	all := withPath(routing.Prefix, "/")
	listeners := []*routing.Listener{
		http80(gateway, "any", ""), http80(gateway, "wildcard", "*.example.com"), http80(gateway, "foo", "*.foo.example.com"), http80(gateway, "abc", "abc.foo.example.com"),
		http80("Ingress", "http", ""),
	}
	var routes []*Route
	for _, l := range listeners[:4] {
		// As in the conformance tests, the path is the name of the listener.
		routes = append(routes, add(t, l.Name, []routing.Attachment{{Parent: gateway, Listener: l.Name}}, nil, map[string]routing.Match{l.Name: withPath(routing.Prefix, "/"+l.Name)}))
	}
	ingress := []routing.Attachment{{Parent: "Ingress", Listener: "http", Hostnames: []string{"Shop.example.net", "*.example.net", "own.example.net"}}}
	routes = append(
		routes, add(t, "Ingress", ingress, []string{"shop.example.net", "*.example.net"}, map[string]routing.Match{"ingress": all}),
		add(t, "HTTPRoute", []routing.Attachment{{Parent: gateway, Listener: "any", Hostnames: []string{"*.example.net"}}}, nil, map[string]routing.Match{"gateway": withPath(routing.Prefix, "/gateway")}))
	table := New(listeners, routes)
	for target, want := range map[string]string{
		"bar.com/any": "any", "bar.com/wildcard": "Not Found",
		"bar.example.com/wildcard": "wildcard", "bar.example.com/any": "Not Found",
		"bar.foo.example.com/foo": "foo", "bar.foo.example.com/wildcard": "Not Found",
		"abc.foo.example.com/abc": "abc", "abc.foo.example.com/foo": "Not Found", "ABC.foo.example.com.:8080/abc": "abc",
		"example.com/any": "any", "example.com/wildcard": "Not Found",
		// A wildcard of an Ingress stands for one label, and is more specific than one for several.
		"shop.example.net/": "ingress", "other.example.net/": "ingress", "a.b.example.net/": "Not Found", "a.b.example.net/gateway": "gateway", "own.example.net/": "ingress",
		"[::1]:8080/any": "any", "localhost/any": "any",
	} {
		host, path, _ := strings.Cut(target, "/")
		if got := find(t, table, "/"+path, func(r *http.Request) { r.Host = host }); got != want {
			t.Errorf("%s is served by %q, want %q", target, got, want)
		}
	}
}

// The cases are those of the conformance test HTTPRouteHTTPSListenerDetectMisdirectedRequests.
func TestDetectsMisdirectedRequests(t *testing.T) {
	t.Parallel()
	listeners := []*routing.Listener{
		http80(gateway, "any", ""), http80(gateway, "second", "second-example.org"), http80(gateway, "wildcard", "*.wildcard.org"), http80(gateway, "fourth", "fourth-example.wildcard.org"),
	}
	var routes []*Route
	for _, l := range listeners {
		a := routing.Attachment{Parent: gateway, Listener: l.Name}
		if l.Hostname == "" {
			a.Hostnames = []string{"example.org"}
		}
		routes = append(routes, add(t, l.Name, []routing.Attachment{a}, nil, map[string]routing.Match{l.Name: {}}))
	}
	table := New(listeners, routes)
	for _, c := range [][3]string{
		{"example.org", "example.org", "any"}, {"example.org", "second-example.org", "Misdirected Request"}, {"example.org", "unknown-example.org", "Not Found"},
		{"second-example.org", "second-example.org", "second"}, {"second-example.org", "example.org", "Misdirected Request"}, {"second-example.org", "unknown-example.org", "Misdirected Request"},
		{"third-example.wildcard.org", "third-example.wildcard.org", "wildcard"}, {"third-example.wildcard.org", "fith-example.wildcard.org", "wildcard"},
		{"third-example.wildcard.org", "fourth-example.wildcard.org", "Misdirected Request"}, {"third-example.wildcard.org", "second-example.org", "Misdirected Request"},
		{"third-example.wildcard.org", "unknown-example.org", "Misdirected Request"}, {"fourth-example.wildcard.org", "fourth-example.wildcard.org", "fourth"},
		{"fourth-example.wildcard.org", "fith-example.wildcard.org", "Misdirected Request"}, {"unknown-example.org", "example.org", "any"}, {"unknown-example.org", "unknown-example.org", "Not Found"},
	} {
		if got := find(t, table, "/", func(r *http.Request) { r.Host, r.TLS = c[1], &tls.ConnectionState{ServerName: c[0]} }); got != c[2] {
			t.Errorf("server name %s, host %s: got %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

// A long path and many regular expressions must not occupy a processor.
func TestTimeForRegularExpressionsIsLimited(t *testing.T) {
	t.Parallel()
	slow := withPath(routing.RegularExpression, "[a-z]{900}")
	table := New([]*routing.Listener{http80(gateway, "http", "")}, []*Route{add(t, "HTTPRoute", []routing.Attachment{{Parent: gateway, Listener: "http"}}, nil, map[string]routing.Match{"a": slow, "other": {}})})
	if usual, long := find(t, table, "/path", nil), find(t, table, "/"+strings.Repeat("a", 60_000), nil); usual != "other" || long != http.StatusText(http.StatusRequestURITooLong) {
		t.Errorf("a usual path is served by %q, and a long one by %q", usual, long)
	}
}

// Applications can consist of Ingresses in several namespaces.
func TestNamespacesShareHostnames(t *testing.T) {
	t.Parallel()
	attached := []routing.Attachment{{Parent: gateway, Listener: "http", Hostnames: []string{"x"}}}
	older := add(t, "Ingress", attached, nil, map[string]routing.Match{"older": withPath(routing.Prefix, "/")})
	newer := add(t, "Ingress", attached, nil, map[string]routing.Match{"same": withPath(routing.Prefix, "/"), "deeper": withPath(routing.Prefix, "/deeper")})
	newer.Namespace, newer.Created = "bank", time.Unix(2, 0)
	table := New([]*routing.Listener{http80(gateway, "http", "")}, []*Route{newer, older})
	if same, deeper := find(t, table, "http://x/", nil), find(t, table, "http://x/deeper", nil); same != "older" || deeper != "deeper" {
		t.Errorf("the requests are served by %q and %q", same, deeper)
	}
}

func TestInvalidMatchAffectsNoOthers(t *testing.T) {
	t.Parallel()
	r := &routing.Route{Attachments: []routing.Attachment{{Parent: gateway, Listener: "http"}}, Rules: []routing.Rule{
		{Matches: []routing.Match{withPath(routing.RegularExpression, "("), withPath(routing.Prefix, "/valid")}},
	}}
	compiled, err := NewRoute(r, []Handler{rule("valid")})
	if err == nil {
		t.Error("an invalid regular expression is no error")
	}
	table := New([]*routing.Listener{http80(gateway, "http", "")}, []*Route{compiled})
	if valid, other := find(t, table, "/valid", nil), find(t, table, "/other", nil); valid != "valid" || other != "Not Found" {
		t.Errorf("the valid match has %q, and other paths %q", valid, other)
	}
}

func BenchmarkFind(b *testing.B) {
	matches := []routing.Match{withPath(routing.Prefix, "/")}
	for _, name := range strings.Fields("a b c d e f g h i j") {
		matches = append(matches, withPath(routing.Prefix, "/"+name))
	}
	compiled, err := NewRoute(&routing.Route{
		Attachments: []routing.Attachment{{Parent: gateway, Listener: "http", Hostnames: []string{"app.example.com"}}}, Rules: []routing.Rule{{Matches: matches}},
	}, []Handler{rule("all")})
	if err != nil {
		b.Fatal(err)
	}
	port := New([]*routing.Listener{http80(gateway, "http", "")}, []*Route{compiled}).Port(80)
	r := httptest.NewRequestWithContext(b.Context(), http.MethodGet, "http://app.example.com/path", nil)
	for b.Loop() {
		if m, _ := port.Find(r); m == nil {
			b.Fatal("not found")
		}
	}
}

package rule

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestBasicAuthentication(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	s.service("web", nil)
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	users := "# as htpasswd writes them\nbcrypt:" + strings.Replace(string(hash), "$2a$", "$2y$", 1) +
		"\nsha:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=\nmd5:$apr1$abcdefgh$h9FWgUz3n9YxylKLlR5SQ/\n"
	rule := routing.Rule{Backends: []routing.Backend{to("web", 1)}, BasicAuth: &routing.BasicAuth{Realm: "shop", Htpasswd: users}}
	if got := s.serve(rule, http.MethodGet, site+"/", ""); got.Code != http.StatusUnauthorized || !strings.Contains(got.Header().Get("WWW-Authenticate"), `realm="shop"`) {
		t.Errorf("without credentials: status %d, %v", got.Code, got.Header())
	}
	for _, user := range []string{"bcrypt", "sha", "md5"} {
		for password, want := range map[string]int{"secret": 200, "wrong": 401} {
			r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, site, nil)
			r.SetBasicAuth(user, password)
			if got := s.serve(rule, http.MethodGet, site+"/", "Authorization: "+r.Header.Get("Authorization")); got.Code != want {
				t.Errorf("user %s, password %s: status %d, want %d", user, password, got.Code, want)
			}
		}
	}
	rule.BasicAuth = &routing.BasicAuth{Htpasswd: "plain:secret"}
	if _, err := s.Compile(&routing.Route{Rules: []routing.Rule{rule}}); err == nil {
		t.Error("a password without hash is accepted")
	}
	rule.BasicAuth.Htpasswd = "slow:" + strings.Replace(string(hash), "$04$", "$31$", 1)
	if _, err := s.Compile(&routing.Route{Rules: []routing.Rule{rule}}); err == nil {
		t.Error("a hash whose check takes days is accepted")
	}
	rule.BasicAuth.Htpasswd = "only-a-password"
	if _, err := s.Compile(&routing.Route{Rules: []routing.Rule{rule}}); err == nil || strings.Contains(err.Error(), "only-a-password") {
		t.Errorf("the password is in the log: %v", err)
	}
}

func TestAllowedSourcesAndBodySize(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	s.service("web", nil)
	backends := []routing.Backend{to("web", 1)}
	for _, c := range []struct {
		rule    routing.Rule
		headers string
		want    int
	}{
		{routing.Rule{AllowedSources: []string{"192.0.2.0/24"}}, "", 200}, // the address of httptest
		{routing.Rule{AllowedSources: []string{"192.0.3.0/24", "::/0"}}, "", 403},
		{routing.Rule{MaxBodySize: 5}, "Body: 12345", 200},
		{routing.Rule{MaxBodySize: 5}, "Body: 123456", 413},
	} {
		c.rule.Backends = backends
		if got := s.serve(c.rule, http.MethodPost, site+"/", c.headers); got.Code != c.want {
			t.Errorf("%+v %s: status %d, want %d", c.rule, c.headers, got.Code, c.want)
		}
	}
}

func TestCORS(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	s.service("web", nil)
	special := &routing.CORS{
		AllowOrigins: []string{"https://www.foo.com", "https://*.bar.com"}, AllowMethods: []string{"GET", "OPTIONS"}, AllowHeaders: []string{"x-header-1", "x-header-2"},
		ExposeHeaders: []string{"x-header-3"}, AllowCredentials: true, MaxAge: 3600,
	}
	all := &routing.CORS{AllowOrigins: []string{"*"}, AllowMethods: []string{"*"}, AllowHeaders: []string{"*"}}
	credentials := *all
	credentials.AllowCredentials = true
	for _, c := range []struct {
		cors           *routing.CORS
		method, origin string
		want           string // values of the headers below
	}{
		{special, http.MethodOptions, "https://www.foo.com", "https://www.foo.com|true|GET, OPTIONS|x-header-1, x-header-2|x-header-3|3600"},
		{special, http.MethodOptions, "https://xpto.www.bar.com", "https://xpto.www.bar.com|true|GET, OPTIONS|x-header-1, x-header-2|x-header-3|3600"},
		{special, http.MethodOptions, "https://bar.com", "|||||"}, {special, http.MethodOptions, "https://evil.com/.bar.com", "|||||"}, {special, http.MethodOptions, "https://foobar.com", "|||||"},
		{special, http.MethodGet, "https://www.foo.com", "https://www.foo.com|true|||x-header-3|"}, {special, http.MethodGet, "https://foobar.com", "|||||"}, {special, http.MethodGet, "", "|||||"},
		{all, http.MethodOptions, "https://foobar.com:12345", "*||PUT|x-header-1, x-header-2||"}, {all, http.MethodGet, "https://foobar.com", "*|||||"},
		{&credentials, http.MethodOptions, "https://foobar.com", "https://foobar.com|true|PUT|x-header-1, x-header-2||"},
	} {
		headers := "Access-Control-Request-Method: PUT\nAccess-Control-Request-Headers: x-header-1, x-header-2\nX-Echo-Set-Header: Access-Control-Max-Age:"
		if c.origin != "" {
			headers += "\nOrigin: " + c.origin
		}
		got := s.serve(routing.Rule{Filters: []routing.Filter{{CORS: c.cors}}, Backends: []routing.Backend{to("web", 1)}}, c.method, site+"/", headers)
		var values []string
		for _, name := range []string{"Origin", "Credentials", "Methods", "Headers"} {
			values = append(values, strings.Join(got.Header().Values("Access-Control-Allow-"+name), " and "))
		}
		values = append(values, got.Header().Get("Access-Control-Expose-Headers"), got.Header().Get("Access-Control-Max-Age"))
		if text := strings.Join(values, "|"); text != c.want || (got.Pod == "") != (c.method == http.MethodOptions) {
			t.Errorf("%s from %q: got %s with the status %d from pod %q, want %s", c.method, c.origin, text, got.Code, got.Pod, c.want)
		}
	}
}

func TestMirrors(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	s.service("web", nil)
	var copies, wrong atomic.Int32
	s.service("copy", func(_ http.ResponseWriter, r *http.Request) {
		copies.Add(1)
		if r.RequestURI != "/path?x=1" || r.Host != "app.example.com" || r.Header.Get("X-Header") != "set" {
			wrong.Add(1)
		}
	})
	filters := []routing.Filter{{RequestHeaders: &routing.HeaderChange{Set: []routing.Header{{Name: "X-Header", Value: "set"}}}}, {Mirror: &routing.Mirror{Backend: to("copy", 0), Numerator: 1, Denominator: 2}}}
	for i := range 400 {
		body := ""
		if i%2 == 0 {
			body = "Body: order"
		}
		if got := s.serve(routing.Rule{Filters: filters, Backends: []routing.Backend{to("web", 1)}}, http.MethodGet, site+"/path?x=1", body); got.Pod != "web" {
			t.Fatalf("got the status %d", got.Code)
		}
	}
	s.Mirrors.Wait()
	if n := copies.Load(); n < 150 || n > 250 || wrong.Load() > 0 {
		t.Errorf("there are %d copies of 400 requests, %d of them wrong, want about a half", n, wrong.Load())
	}
}

func TestStickyCookie(t *testing.T) {
	t.Parallel()
	s := newSuite(t)
	var last atomic.Int32
	for i := range int32(4) {
		s.service([]string{"v1", "v2"}[i%2], func(http.ResponseWriter, *http.Request) { last.Store(i) })
	}
	rule := routing.Rule{StickyCookie: "session", Backends: []routing.Backend{to("v1", 1), to("v2", 1)}}
	first := s.serve(rule, http.MethodGet, site+"/", "")
	cookies := first.Result().Cookies()
	if len(cookies) != 1 || cookies[0].Name != "session" || !cookies[0].HttpOnly {
		t.Fatalf("got the cookies %v", cookies)
	}
	chosen := last.Load()
	for range 20 {
		got := s.serve(rule, http.MethodGet, site+"/", "Cookie: session="+cookies[0].Value)
		if last.Load() != chosen || len(got.Result().Cookies()) > 0 {
			t.Fatalf("the request went to pod %d, want %d", last.Load(), chosen)
		}
	}
	if got := s.serve(rule, http.MethodGet, site+"/", "Cookie: session=stopped").Result().Cookies(); len(got) != 1 || slices.Contains([]string{"stopped", ""}, got[0].Value) {
		t.Errorf("a client whose pod has stopped gets the cookies %v", got)
	}
}

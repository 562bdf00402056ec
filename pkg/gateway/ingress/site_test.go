package ingress

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/backend"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/rule"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// site serves manifests with the code of the gateway pods. The Services web, api and pages respond with
// what they receive, and so does each authentication service, see authService.
type site struct {
	*testing.T
	table    *table.Table
	problems string
	client   *tls.ConnectionState // of requests with HTTPS
}

func newSite(t *testing.T, manifests string) *site {
	t.Helper()
	f := filesOf(t, manifests)
	s, pod := &site{T: t, client: &tls.ConnectionState{}}, podCompiler(t)
	var routes []*table.Route
	for _, c := range f.compile() {
		s.problems += strings.Join(c.problems, "; ")
		routes = append(routes, compileInPod(t, pod, c.route))
	}
	s.table = table.New([]*routing.Listener{
		{Parent: ingressKind, Name: listenerHTTP, Port: 80, PublicPort: 80, Protocol: routing.HTTP},
		{Parent: ingressKind, Name: listenerHTTPS, Port: 443, PublicPort: 443, Protocol: routing.HTTPS},
	}, routes)
	return s
}

// compileInPod stores a route as JSON, and compiles that. No document may be invalid for the pods.
func compileInPod(t *testing.T, pod *rule.Compiler, from routing.Route) *table.Route {
	t.Helper()
	var route routing.Route
	if text, err := json.Marshal(from.Guarded()); err != nil || json.Unmarshal(text, &route) != nil {
		t.Fatalf("encode the route: %v", err)
	}
	route.Unguard()
	for i := range route.Rules {
		route.Rules[i].ConnectTimeout = time.Minute // the default is too short for a busy machine
	}
	handlers, err := pod.Compile(&route)
	compiled, invalid := table.NewRoute(&route, handlers)
	if err != nil || invalid != nil {
		t.Fatalf("the pods reject the route: %v, %v", err, invalid)
	}
	return compiled
}

func podCompiler(t *testing.T) *rule.Compiler {
	t.Helper()
	clients, err := backend.NewClients()
	if err != nil {
		t.Fatal(err)
	}
	c := &rule.Compiler{Services: backend.NewServices(), Clients: clients, Mirrors: rule.NewMirrors()}
	c.AuthTransport = func(*routing.BackendTLS) (http.RoundTripper, error) { return authService{}, nil }
	for _, name := range []string{"web", "api", "pages"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Powered-By", "pod")
			if name == "pages" {
				w.Header().Set("Location", "/login")
			}
			describe(w, name, r)
		}))
		t.Cleanup(server.Close)
		port := int32(netip.MustParseAddrPort(server.Listener.Addr().String()).Port())
		c.Services.Update(&discoveryv1.EndpointSlice{
			ObjectMeta:  metav1.ObjectMeta{Namespace: "default", Name: name, Labels: map[string]string{discoveryv1.LabelServiceName: name}},
			AddressType: discoveryv1.AddressTypeIPv4, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{"127.0.0.1"}}}, Ports: []discoveryv1.EndpointPort{{Port: &port}},
		})
	}
	return c
}

func describe(w io.Writer, name string, r *http.Request) {
	fmt.Fprintf(w, "%s got %s %s%s\n", name, r.Method, r.Host, r.URL.RequestURI())
	for header, values := range r.Header {
		fmt.Fprintf(w, "> %s: %s\n", header, strings.Join(values, ","))
	}
}

// authService allows requests with the cookie user=ann. Others get the status in the header Answer, or 401.
type authService struct{}

func (authService) RoundTrip(r *http.Request) (*http.Response, error) {
	w, status := httptest.NewRecorder(), http.StatusUnauthorized
	_, _ = fmt.Sscan(r.Header.Get("Answer"), &status)
	if r.Header.Get("Cookie") == "user=ann" {
		status = http.StatusAccepted
	}
	w.Header().Set("Remote-User", "ann")
	w.Header().Set("Remote-Asked", r.Method+" "+r.URL.String()+" for "+r.Header.Get("X-Original-Url")+r.Header.Get("X-Forwarded-Uri"))
	w.Header().Set("Set-Cookie", "session=new")
	w.Header().Set("Location", "/login")
	w.WriteHeader(status)
	describe(w, "auth", r)
	return w.Result(), nil
}

// send sends a request such as "GET /path | Header: value" from 192.0.2.1, by default to http://a.test. It
// returns the status, the headers with < and the body.
func (s *site) send(request string) string {
	parts := strings.Split(request, " | ")
	method, target, _ := strings.Cut(parts[0], " ")
	if strings.HasPrefix(target, "/") {
		target = "http://a.test" + target
	}
	r, port := httptest.NewRequestWithContext(s.Context(), method, target, nil), int32(80)
	if r.TLS != nil {
		r.TLS, port = s.client, 443
	}
	r.URL.Scheme, r.URL.Host, r.RequestURI = "", "", ""
	for _, header := range parts[1:] {
		name, value, _ := strings.Cut(header, ": ")
		if r.Header.Add(name, value); name == "Body" {
			r.Body, r.ContentLength = io.NopCloser(strings.NewReader(value)), int64(len(value))
		}
	}
	m, status := s.table.Port(port).Find(r)
	if m == nil {
		return fmt.Sprintf("status %d\n", status)
	}
	w := httptest.NewRecorder()
	m.Serve(w, r)
	text := fmt.Sprintf("status %d\n", w.Code)
	for name, values := range w.Header() {
		text += fmt.Sprintf("< %s: %s\n", name, strings.Join(values, ","))
	}
	return text + w.Body.String()
}

// expect runs lines such as "GET /a => status 200 | !> Proxy". The response must contain each text, and
// none of those with an exclamation mark. A dollar sign is the end of a line. The request "event" gets
// the problems, and without it there must be none.
func (s *site) expect(script string) {
	s.Helper()
	if !strings.Contains(script, "event =>") && s.problems != "" {
		s.Errorf("unexpected problems: %s", s.problems)
	}
	for line := range strings.Lines(strings.TrimSpace(script)) {
		request, wanted, _ := strings.Cut(strings.TrimSpace(line), " => ")
		got := s.problems
		if request != "event" {
			got = s.send(request)
		}
		for want := range strings.SplitSeq(wanted, " | ") {
			if text, absent := strings.CutPrefix(want, "!"); strings.Contains(got, strings.ReplaceAll(text, "$", "\n")) == absent {
				s.Errorf("%s: want %q, got:\n%s", request, want, got)
			}
		}
	}
}

// ingressWith returns an Ingress for a.test. Annotations can begin with n/ and t/. A path is "TYPE PATH
// SERVICE[:PORT]"; the default is / with the Service web.
func ingressWith(class, annotations string, paths ...string) string {
	if len(paths) == 0 {
		paths = []string{"Prefix / web"}
	}
	for i, p := range paths {
		f := strings.Fields(p)
		name, port, _ := strings.Cut(f[2]+":80", ":")
		port, _, _ = strings.Cut(port, ":")
		paths[i] = fmt.Sprintf("{pathType: %s, path: '%s', backend: {service: {name: %s, port: {number: %s}}}}", strings.Replace(f[0], "Specific", "ImplementationSpecific", 1), f[1], name, port)
	}
	annotations = strings.NewReplacer(" n/", " "+nginxPrefix, " t/", " "+traefikPrefix).Replace(" " + annotations)
	return fmt.Sprintf("\n---\n{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, annotations: {%s}}, spec: {ingressClassName: %s, rules: [{host: a.test, http: {paths: [%s]}}]}}\n",
		annotations, class, strings.Join(paths, ", "))
}

func withTLS(ingress string) string {
	return strings.Replace(ingress, "spec: {", "spec: {tls: [{hosts: [a.test]}], ", 1)
}

// behaviors are manifests and scripts for expect, by the name of a rule and its source.
type behaviors map[string][2]string

func (all behaviors) run(t *testing.T) {
	t.Parallel()
	for name, b := range all {
		t.Run(name, func(t *testing.T) { newSite(t, b[0]).expect(b[1]) })
	}
}

package proxy

import (
	"crypto/tls"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// stopped returns a gateway that opens no ports.
func stopped(t *testing.T) *gateway {
	t.Helper()
	g, err := newGateway(t.Context(), Options{})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// withName returns a Secret with another name and kind.
func withName(s *corev1.Secret, kind, name string) *corev1.Secret {
	s = s.DeepCopy()
	s.Name, s.Labels[routing.Label] = name, kind
	return s
}

// answers describes how a snapshot responds to some clients.
func answers(s *snapshot) (list []string) {
	for _, number := range s.table.Ports() {
		for _, name := range []string{"a.example.com", "b.example.com", "c.example.com", "x.a.example.com", "y.x.a.example.com", "other.test"} {
			p := s.table.Port(number)
			host := p.HostOf(name)
			c := s.tls.certificate(host, &tls.ClientHelloInfo{ServerName: name})
			line := fmt.Sprint(number, " ", name, " ", c.Leaf.Subject.CommonName, " ", p.ServesHTTP(host), s.tls.clients[host.ClientCAs()] != nil)
			for _, path := range []string{"/", "/api"} {
				m, status := p.Find(httptest.NewRequest(http.MethodGet, "http://"+name+path, nil))
				if line += fmt.Sprint(" ", status); m != nil {
					line += fmt.Sprint(" ", m.Listener.Parent, " ", labelOf(m.Route.Route), " ", m.Route.Rules[0].Name)
				}
			}
			list = append(list, line)
		}
	}
	return list
}

// randomDocument returns one of a few documents, so that they often replace and affect each other.
func randomDocument(random *rand.Rand, certificates []*corev1.Secret) *corev1.Secret {
	one := func(list ...string) string { return list[random.IntN(len(list))] }
	some := func(list ...string) []string {
		return slices.DeleteFunc(list, func(string) bool { return random.IntN(3) > 0 })
	}
	parents := []string{"Ingress", "Gateway/shop/a", "Gateway/shop/b"}
	switch parent := one(parents...); random.IntN(8) {
	case 0, 1:
		l := routing.Listener{Parent: parent, Name: "https", Port: 443, Protocol: routing.HTTPS, Certificates: some("certificate-1", "certificate-2", "certificate-3")}
		if random.IntN(3) == 0 {
			l.Port, l.Hostname, l.ClientCAs = 443+random.Int32N(2), one("", "*.example.com", "a.example.com"), one("", "none")
		}
		return document(routing.KindListener, "listener-"+parent, l)
	case 2, 3:
		kind := one(routing.KindCertificate, routing.KindAutomaticCertificate)
		return withName(certificates[random.IntN(len(certificates))], kind, kind+"-"+one("1", "2", "3"))
	default:
		rule := prefix(one("/", "/api"), one("web", "api", "other"))
		if rule.Name = fmt.Sprint(random.Int()); random.IntN(3) == 0 {
			rule.Backends[0].TLS = &routing.BackendTLS{ServerName: "web", ClientCertificate: "certificate-1"}
		}
		r := routing.Route{
			Kind: one("Ingress", "HTTPRoute"), Namespace: "shop", Name: one("a", "b", "c"), Created: time.Unix(random.Int64N(2), 0), AcrossHosts: random.IntN(3) == 0, Rules: []routing.Rule{rule},
		}
		for _, parent := range append(some(parents...), parent) {
			r.Attachments = append(r.Attachments, routing.Attachment{Parent: parent, Listener: "https", Hostnames: some("a.example.com", "b.example.com", "*.example.com", "*.a.example.com")})
		}
		return document(routing.KindRoute, fmt.Sprint("route-", random.IntN(6)), r)
	}
}

// use describes what the routes of a builder use.
func use(b *builder) string {
	var lines []string
	for name, c := range b.routes {
		presented := "none"
		if certificate := c.certificates["certificate-1"]; certificate != nil {
			presented = certificate.Leaf.Subject.CommonName
		}
		lines = append(lines, fmt.Sprint(name, " ", presented, " ", c.invalid, c.Metrics == b.metrics.Route(labelOf(c.document))))
	}
	slices.Sort(lines)
	return fmt.Sprint(strings.Join(lines, "\n"), b.labels, b.ports, b.presenting)
}

func TestSnapshotAfterChangesEqualsOneOfAllDocuments(t *testing.T) {
	t.Parallel()
	certificates := []*corev1.Secret{
		certificateFor("a", "a.example.com"), certificateFor("ab", "a.example.com", "b.example.com", "A.example.com"), certificateFor("all", "*.example.com"),
	}
	for seed := range uint64(4) {
		random, g, all := rand.New(rand.NewPCG(seed, 0)), stopped(t), map[string]*corev1.Secret{}
		last := g.builder.build(t.Context(), g.documents)
		for step := range 150 {
			before := answers(last)
			for range 1 + random.IntN(3) {
				if s := randomDocument(random, certificates); random.IntN(4) == 0 {
					delete(all, s.Name)
					g.documents.Delete(s)
				} else {
					all[s.Name] = s
					g.documents.Update(s)
				}
			}
			got := g.builder.build(t.Context(), g.documents)
			fresh, d := newBuilder(g.builder.services, g.builder.clients, g.builder.tls.fallback), newDocuments(t.Context())
			d.Replace(slices.Collect(maps.Values(all)))
			if diff := cmp.Diff(answers(fresh.build(t.Context(), d)), answers(got)) + cmp.Diff(use(fresh), use(g.builder)); diff != "" {
				t.Fatalf("seed %d, step %d (-all documents +changes):\n%s", seed, step, diff)
			}
			if diff := cmp.Diff(before, answers(last)); diff != "" {
				t.Fatalf("seed %d, step %d: the previous snapshot has changed:\n%s", seed, step, diff)
			}
			last = got
		}
	}
}

// This test is not parallel, because it counts allocated bytes.
func TestOneMoreIngressCostsTheSameWithManyOthers(t *testing.T) {
	var costs []uint64
	for _, size := range []int{100, 1000} {
		g, count := stopped(t), 0
		g.documents.Update(document(routing.KindListener, "https", routing.Listener{Parent: "Ingress", Name: "https", Port: 443, Protocol: routing.HTTPS}))
		add := func() {
			count++
			name := fmt.Sprint("site-", count)
			g.documents.Update(withName(certificateFor(name, name+".example.com"), routing.KindAutomaticCertificate, "automatic-"+name))
			g.documents.Update(document(routing.KindRoute, name, routing.Route{
				Kind: "Ingress", Namespace: "shop", Name: name, Rules: []routing.Rule{prefix("/", name)},
				Attachments: []routing.Attachment{{Parent: "Ingress", Listener: "https", Hostnames: []string{name + ".example.com"}}},
			}))
		}
		for range size {
			add()
		}
		g.builder.build(t.Context(), g.documents)
		var runs []uint64
		for range 11 {
			var before, after runtime.MemStats
			add()
			runtime.ReadMemStats(&before)
			s := g.builder.build(t.Context(), g.documents)
			runtime.ReadMemStats(&after)
			if runs = append(runs, after.TotalAlloc-before.TotalAlloc); s.routes != count {
				t.Fatalf("the snapshot has %d of %d routes", s.routes, count)
			}
		}
		slices.Sort(runs)
		costs = append(costs, runs[len(runs)/2]) // some runs grow a map
	}
	t.Logf("bytes for one more Ingress: %v", costs)
	if costs[1] > costs[0]*3/2 {
		t.Errorf("one more Ingress allocates %d bytes, and %d with ten times as many", costs[0], costs[1])
	}
}

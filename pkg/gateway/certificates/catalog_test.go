package certificates

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/pki"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func secretWith(kind, key string, value []byte) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{routing.Label: kind}}, Data: map[string][]byte{key: value}}
}

func documentWith(kind string, document any) *corev1.Secret {
	return secretWith(kind, routing.Key, must(json.Marshal(document)))
}

// allHosts computes the host names from all Secrets.
func allHosts(secrets map[string]*corev1.Secret, now time.Time) []host {
	var listeners []routing.Listener
	var routes []routing.Route
	for _, name := range slices.Sorted(maps.Keys(secrets)) {
		switch s := secrets[name]; s.Labels[routing.Label] {
		case routing.KindListener:
			listeners = append(listeners, *decode[routing.Listener](s))
		case routing.KindRoute:
			routes = append(routes, *decode[routing.Route](s))
		}
	}
	return hostsOf(listeners, routes, func(l routing.Listener, host string) bool {
		return slices.ContainsFunc(l.Certificates, func(name string) bool {
			if secrets[name] == nil {
				return false
			}
			leaf := leafOf(secrets[name].Data[corev1.TLSCertKey])
			return now.Before(leaf.NotAfter) && leaf.VerifyHostname(host) == nil
		})
	})
}

func TestHostsAfterChangesEqualThoseOfAllSecrets(t *testing.T) {
	t.Parallel()
	ca, _ := newCA(t)
	hostnames := []string{"a.example.com", "B.example.com", "c.example.com.", "x.a.example.com", "*.example.com", "web"}
	var certificates []*corev1.Secret
	for i, names := range [][]string{{"a.example.com"}, {"b.example.com", "web"}, {"*.example.com"}, {"*.a.example.com", "C.example.com"}, {"a.example.com", "web"}} {
		pair := must(ca.IssueServing(noon.Add(-time.Duration(i/4)*100*day), internalValidity, names...)) // the last one has expired
		certificates = append(certificates, secretWith(routing.KindCertificate, corev1.TLSCertKey, pair.Cert))
	}
	parents, issuers := []string{"Ingress", "Gateway/shop/a", "Gateway/bank/b"}, []routing.Issuer{"", "", "", routing.IssuerACME, routing.IssuerInternal, routing.IssuerNone}
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		some := func(list ...string) []string {
			return slices.DeleteFunc(slices.Clone(list), func(string) bool { return random.IntN(3) > 0 })
		}
		c, secrets, before := newCatalog(), map[string]*corev1.Secret{}, map[string]host{}
		for step := range 200 {
			i := random.IntN(len(parents))
			name, s := fmt.Sprint("certificate-", i), certificates[random.IntN(len(certificates))]
			switch random.IntN(3) {
			case 0:
				l := routing.Listener{Parent: parents[i], Name: "https", Protocol: routing.HTTPS, Certificates: some("certificate-0", "certificate-1", "certificate-2")}
				if random.IntN(3) == 0 {
					l.Hostname, l.Issuer = hostnames[random.IntN(len(hostnames))], issuers[random.IntN(len(issuers))]
					l.Protocol = []routing.Protocol{routing.HTTP, routing.HTTPS, routing.HTTPS}[random.IntN(3)]
				}
				name, s = fmt.Sprint("listener-", i), documentWith(routing.KindListener, l)
			case 1:
				name = fmt.Sprint("route-", random.IntN(5))
				r := routing.Route{Kind: "Ingress", Namespace: []string{"shop", "bank"}[i%2], Name: name, Created: time.Unix(random.Int64N(3), 0), Issuer: issuers[random.IntN(len(issuers))]}
				r.Domains = some("*.example.com", "*.a.example.com")
				for _, parent := range append(some(parents...), parents[i]) {
					r.Attachments = append(r.Attachments, routing.Attachment{Parent: parent, Listener: "https", Hostnames: some(hostnames...)})
				}
				s = documentWith(routing.KindRoute, r)
			}
			if secrets[name] = s; random.IntN(5) == 0 {
				delete(secrets, name)
			}
			if c.set(name, secrets[name]); random.IntN(3) == 0 {
				continue // several changes at once
			}
			affected, _ := c.affected(noon, false)
			want := map[string]host{}
			for _, h := range allHosts(secrets, noon) {
				if want[h.name] = h; h != before[h.name] && !slices.Contains(affected, h.name) {
					t.Fatalf("seed %d, step %d: %s has changed, but only %v are affected", seed, step, h.name, affected)
				}
			}
			if before = want; !maps.Equal(c.hosts, want) {
				t.Fatalf("seed %d, step %d, after a change of %s:\ngot  %v\nwant %v", seed, step, name, c.hosts, want)
			}
		}
		for name := range secrets {
			c.set(name, nil)
		}
		if x := c.index; len(x.users)+len(x.attached)+len(x.byKey)+len(x.covering)+len(x.covered) > 0 {
			t.Errorf("seed %d: without Secrets, the index is %+v", seed, x)
		}
	}
}

// leader is a Controller whose catalog gets each write at once.
type leader struct {
	*Controller
	t    *testing.T
	kube *fake.Clientset
}

func newLeader(t *testing.T) *leader {
	settings := config.Default().Gateway.ACME
	l := &leader{New("", settings), t, fake.NewSimpleClientset()}
	l.client = l.kube
	l.reset()
	l.kube.PrependReactor("*", "secrets", func(a clienttesting.Action) (bool, runtime.Object, error) {
		if a.GetNamespace() != routing.Namespace {
			return false, nil, nil
		}
		switch a := a.(type) {
		case clienttesting.CreateAction: // or an update
			s := a.GetObject().(*corev1.Secret)
			l.catalog.set(s.Name, s)
		case clienttesting.DeleteActionImpl:
			l.catalog.set(a.Name, nil)
		}
		return false, nil, nil
	})
	l.catalog.set("listener", documentWith(routing.KindListener, routing.Listener{Parent: "Ingress", Name: "https", Protocol: routing.HTTPS}))
	return l
}

func (l *leader) addIngress(host string) {
	l.catalog.set("route-"+host, documentWith(routing.KindRoute, routing.Route{
		Kind: "Ingress", Namespace: "web", Name: host, Attachments: []routing.Attachment{{Parent: "Ingress", Listener: "https", Hostnames: []string{host}}},
	}))
}

// settle runs both loops until they have seen their own writes. It returns the verbs of the requests.
func (l *leader) settle() (verbs []string) {
	l.t.Helper()
	l.kube.ClearActions()
	for range 2 {
		if err := l.publishAffected(l.t.Context()); err != nil {
			l.t.Fatal(err)
		}
		l.checked.at = time.Now().Add(time.Hour) // however slow the machine is
		l.pendingView()
	}
	for _, a := range l.kube.Actions() {
		verbs = append(verbs, a.GetVerb())
	}
	return verbs
}

// This test is not parallel, because it counts allocations.
func TestOneMoreIngressCostsTheSameWithManyOthers(t *testing.T) {
	var allocations []float64
	for _, size := range []int{30, 300} {
		l := newLeader(t)
		for i := range size {
			l.addIngress(fmt.Sprintf("site-%d.example.com", i))
		}
		l.settle()
		added := 0
		allocations = append(allocations, testing.AllocsPerRun(5, func() {
			added++
			l.addIngress(fmt.Sprintf("more-%d.example.com", added))
			if got := strings.Join(l.settle(), " "); got != "get get create get" { // the first and the last one for the CA
				t.Errorf("with %d Ingresses, the requests are: %s", size, got)
			}
		}))
		if len(l.catalog.stored) != size+added {
			t.Errorf("%d of %d Ingresses have a certificate", len(l.catalog.stored), size+added)
		}
	}
	t.Logf("allocations: %v", allocations)
	if allocations[1] > 1.5*allocations[0] {
		t.Errorf("one more Ingress needs %.0f allocations, and %.0f with ten times as many", allocations[0], allocations[1])
	}
}

func TestAnotherCAReplacesAllCertificates(t *testing.T) {
	t.Parallel()
	l := newLeader(t)
	l.addIngress(app)
	l.settle()
	ca := must(pki.NewCA("company", time.Now()))
	must(l.kube.CoreV1().Secrets(metav1.NamespaceSystem).Update(t.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: caSecret}, Data: map[string][]byte{corev1.TLSCertKey: ca.Cert, corev1.TLSPrivateKeyKey: ca.Key},
	}, metav1.UpdateOptions{}))
	l.checked.at = time.Now().Add(-resyncInterval)
	l.settle()
	if err := l.catalog.stored[app].leaf.CheckSignatureFrom(leafOf(ca.Cert)); err != nil {
		t.Error(err)
	}
}

func TestFailedWriteIsRetriedAndUnusedSecretsAreDeleted(t *testing.T) {
	t.Parallel()
	l := newLeader(t)
	l.addIngress("removed.example.com")
	l.settle()
	copied := must(l.kube.CoreV1().Secrets(routing.Namespace).Get(t.Context(), secretOf("removed.example.com"), metav1.GetOptions{}))
	copied.Name = "copy"
	must(l.kube.CoreV1().Secrets(routing.Namespace).Create(t.Context(), copied, metav1.CreateOptions{}))
	l.catalog.set("route-removed.example.com", nil)
	l.addIngress(app)
	failure := errors.New("datastore unreachable")
	l.kube.PrependReactor("create", "secrets", func(clienttesting.Action) (bool, runtime.Object, error) { return failure != nil, nil, failure })
	if err := l.publishAffected(t.Context()); !errors.Is(err, failure) {
		t.Errorf("the error is %v", err)
	}
	failure = nil
	l.settle()
	if all := must(documents.List(t.Context(), l.kube, names.GatewayCertificates)); len(all) != 1 || stored(all)[app].leaf == nil {
		t.Errorf("%d Secrets with the certificates for %v", len(all), slices.Collect(maps.Keys(stored(all))))
	}
}

func TestOnlyNamesThatAreDueSoonStayPending(t *testing.T) {
	t.Parallel()
	l := newLeader(t)
	settings := config.Default().Gateway.ACME
	settings.Email = "admin@example.com"
	l.settings.Set(settings)
	for _, host := range []string{app, "failed.example.com", "new.example.com", "web.local"} {
		l.addIngress(host)
	}
	l.settle()
	obtained := l.catalog.stored[app]
	obtained.Server = settings.Server
	l.renewals[app] = renewInfo{serial: obtained.leaf.SerialNumber.String(), next: time.Now().Add(askInterval)}
	failure := &Failure{Server: settings.Server, Count: 1, Reason: "no such host", Retry: time.Now().Add(time.Hour)}
	for _, result := range []*change{{host: app, obtained: &obtained}, {host: "failed.example.com", failure: failure}} {
		l.result = result
		if err := l.store(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	l.settle()
	if got := slices.Sorted(maps.Keys(l.pendingView().stored)); !slices.Equal(got, []string{"failed.example.com", "new.example.com"}) {
		t.Errorf("the loop for orders checks %v", got)
	}
	if want := "no ACME certificate for 1 of 4 host names, such as failed.example.com: no such host"; l.Message() != want {
		t.Errorf("the message is %q, want %q", l.Message(), want)
	}
	l.renewals[app], l.checked.at = renewInfo{serial: obtained.leaf.SerialNumber.String(), next: time.Now()}, time.Time{}
	if l.settle(); !l.pending[app] {
		t.Error("the check of all names does not return one whose renewal is due")
	}
	l.catalog.set("route-failed.example.com", nil)
	if l.settle(); l.Message() != "" {
		t.Errorf("without failures, the message is %q", l.Message())
	}
}

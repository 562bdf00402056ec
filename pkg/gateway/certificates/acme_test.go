package certificates

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	metadatafake "k8s.io/client-go/metadata/fake"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// limit is for conditions that need several requests to the ACME server.
const limit = time.Minute

// cluster is a Kubernetes API with a gateway pod that serves challenges.
type cluster struct {
	kube kubernetes.Interface
	pod  *httptest.Server
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{kube: fake.NewClientset()}
	c.pod = httptest.NewServer(http.HandlerFunc(c.serve))
	t.Cleanup(c.pod.Close)
	slice := &discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{Name: "gateway-1", Namespace: routing.Namespace, Labels: map[string]string{discoveryv1.LabelServiceName: names.Gateway}},
		Ports:      []discoveryv1.EndpointPort{{Name: ptr.To(httpPort), Port: ptr.To(int32(c.port()))}},
		Endpoints:  []discoveryv1.Endpoint{{Addresses: []string{"127.0.0.1"}}},
	}
	binding := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "zerossl"}, Data: map[string][]byte{
		"keyID": []byte("kid-1"), "hmacKey": []byte("zWNDZM6eQGHWpSRTPal5eIUYFTu7EajVIoguysqZ9wG44nMEtx3MUAsUDkMTQ12W"),
	}}
	_, err := c.kube.DiscoveryV1().EndpointSlices(routing.Namespace).Create(t.Context(), slice, metav1.CreateOptions{})
	_, err2 := c.kube.CoreV1().Secrets(metav1.NamespaceSystem).Create(t.Context(), binding, metav1.CreateOptions{})
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *cluster) port() int { return c.pod.Listener.Addr().(*net.TCPAddr).Port }

// serve responds to challenges, as the gateway pods do.
func (c *cluster) serve(w http.ResponseWriter, r *http.Request) {
	secrets, err := c.kube.CoreV1().Secrets(routing.Namespace).List(r.Context(), metav1.ListOptions{LabelSelector: routing.Label + "=" + routing.KindChallenge})
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	host, _, _ := strings.Cut(r.Host, ":")
	for _, s := range secrets.Items {
		var challenge routing.Challenge
		if json.Unmarshal(s.Data[routing.Key], &challenge) == nil && challenge.Host == host && challenge.Path == r.URL.Path {
			fmt.Fprint(w, challenge.Response)
			return
		}
	}
	http.NotFound(w, r)
}

// publish publishes an Ingress for each host name, as the Ingress controller does.
func (c *cluster) publish(t *testing.T, hosts ...string) {
	t.Helper()
	set := &documents.Set{Source: names.Ingress}
	err := set.AddListener(routing.Listener{Parent: "Ingress", Name: "https", Protocol: routing.HTTPS})
	for _, h := range hosts {
		err = errors.Join(err, set.AddRoute(routing.Route{
			Kind: "Ingress", Namespace: "web", Name: h, Attachments: []routing.Attachment{{Parent: "Ingress", Listener: "https", Hostnames: []string{h}}},
		}))
	}
	current, err2 := documents.List(t.Context(), c.kube, set.Source)
	if err := errors.Join(err, err2, documents.Publish(t.Context(), c.kube.CoreV1().Secrets(routing.Namespace), current, set)); err != nil {
		t.Fatal(err)
	}
}

// lead runs the controller as a new leader does. It returns a function that stops it.
func (c *cluster) lead(t *testing.T, settings config.ACME) (stop func()) {
	t.Helper()
	scheme := metadatafake.NewTestScheme()
	if err := metav1.AddMetaToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	controller := New("", settings)
	controller.client = c.kube
	controller.objects = metadatafake.NewSimpleMetadataClient(scheme, &metav1.PartialObjectMetadata{
		TypeMeta:   metav1.TypeMeta{APIVersion: networkingv1.SchemeGroupVersion.String(), Kind: "Ingress"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "web", Name: "blocked.example.net", UID: "1234"},
	})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- controller.run(ctx) }()
	return func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// stored returns the certificates in Secrets, by host name.
func stored(secrets []*corev1.Secret) map[string]certificate {
	found := map[string]certificate{}
	for _, secret := range secrets {
		if c, ok := certificateIn(secret); ok {
			found[c.Host] = c
		}
	}
	return found
}

// await waits until the certificate of a host name fulfills a condition, and returns it.
func (c *cluster) await(t *testing.T, host, what string, ok func(certificate) bool) certificate {
	t.Helper()
	var found certificate
	if err := poll.Until(t.Context(), limit, func(ctx context.Context) error {
		secrets, err := documents.List(ctx, c.kube, names.GatewayCertificates)
		if err != nil {
			return err
		}
		if found = stored(secrets)[host]; found.leaf == nil || !ok(found) {
			return fmt.Errorf("the certificate for %s is %+v", host, found.Status)
		}
		return nil
	}); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	return found
}

func TestCertificatesOfACMEServer(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	server := startPebble(t, c.port(), startDNS(t))
	server.settings.AuthFrom = "zerossl"
	ordered := func(cert certificate) bool { return cert.Server == server.settings.Server }

	c.publish(t, app)
	stop := c.lead(t, config.ACME{Server: server.settings.Server, CAFile: server.settings.CAFile})
	internal := c.await(t, app, "the internal CA issues a certificate", func(cert certificate) bool { return cert.Server == "" })
	if err := internal.leaf.VerifyHostname(app); err != nil {
		t.Error(err)
	}
	stop()

	stop = c.lead(t, server.settings)
	first := c.await(t, app, "the ACME server issues a certificate", ordered)
	if err := first.leaf.VerifyHostname(app); err != nil || first.leaf.Issuer.String() == internal.leaf.Issuer.String() {
		t.Errorf("the certificate was issued by %s: %v", first.leaf.Issuer, err)
	}
	stop()

	// Another leader does not order the certificate again, and reports a failure.
	c.publish(t, app, "second.example.com", "blocked.example.net")
	stop = c.lead(t, server.settings)
	c.await(t, "second.example.com", "the next leader orders a certificate", ordered)
	c.await(t, "blocked.example.net", "a failure is stored", func(cert certificate) bool { return cert.Failure != nil })
	// The server's log can arrive later than its responses.
	if err := poll.Until(t.Context(), limit, func(context.Context) error {
		if n := server.issued(); n != 2 {
			return fmt.Errorf("the server has issued %d certificates for 2 names", n)
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
	events, err := c.kube.CoreV1().Events("web").List(t.Context(), metav1.ListOptions{})
	if err != nil || len(events.Items) != 1 || events.Items[0].InvolvedObject.UID != "1234" || !strings.Contains(events.Items[0].Message, "forbidden") {
		t.Errorf("the events are %+v, %v", events, err)
	}
	stop()

	// The server asks for an early renewal, as it does before it revokes a certificate.
	server.renewNow(t, first)
	before := c.account(t)
	server.settings.Email, server.settings.AuthFrom = "new@example.com", "expired" // a new account would need a binding
	stop = c.lead(t, server.settings)
	c.await(t, app, "the certificate is renewed", func(cert certificate) bool {
		return ordered(cert) && cert.leaf.SerialNumber.Cmp(first.leaf.SerialNumber) != 0
	})
	stop()
	if now := c.account(t); now.URL != before.URL || now.Email != "new@example.com" {
		t.Errorf("after a change of the email address, the account is %s of %s, and was %s", now.URL, now.Email, before.URL)
	}
	challenges, err := documents.List(t.Context(), c.kube, challengeSource)
	if err != nil || len(challenges) != 0 {
		t.Errorf("%d challenges are left, %v", len(challenges), err)
	}
}

func (c *cluster) account(t *testing.T) (account storedAccount) {
	t.Helper()
	secret, err := c.kube.CoreV1().Secrets(metav1.NamespaceSystem).Get(t.Context(), accountSecret, metav1.GetOptions{})
	if err != nil || json.Unmarshal(secret.Data[accountKey], &account) != nil {
		t.Fatalf("read the account: %v", err)
	}
	return account
}

// The errors are those of acmez, from acme/order.go.
func TestFailuresAfterAnOrderHaveABackOff(t *testing.T) {
	t.Parallel()
	orders := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusCreated) }))
	defer orders.Close()
	s := &acmeServer{limits: &limits{next: orders.Client().Transport}}
	invalid := fmt.Errorf("final order is invalid: %w", &acme.Problem{Type: acme.ProblemTypeCAA, Detail: "CAA forbids it"})
	if !s.counts(invalid) || reasonOf(invalid) != "CAA forbids it (caa)" || !s.counts(fmt.Errorf("final order is invalid: %w", (*acme.Problem)(nil))) {
		t.Errorf("an invalid order is repeated at once, with the reason %q", reasonOf(invalid))
	}
	if s.counts(context.DeadlineExceeded) {
		t.Error("an unreachable server delays the next order")
	}
	response, err := (&http.Client{Transport: s.limits}).Post(orders.URL, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if !s.counts(context.DeadlineExceeded) {
		t.Error("an order that is still processing is repeated at once")
	}
}

// renewNow makes the server recommend the renewal of a certificate.
func (p *pebble) renewNow(t *testing.T, cert certificate) {
	t.Helper()
	info := fmt.Sprintf(`{"suggestedWindow": {"start": %q, "end": %q}}`, time.Now().Add(-2*time.Hour).Format(time.RFC3339), time.Now().Add(-time.Hour).Format(time.RFC3339))
	body, err := json.Marshal(map[string]string{"certificate": string(cert.Cert), "ariResponse": info})
	if err != nil {
		t.Fatal(err)
	}
	server, err := newServer(p.settings, fake.NewClientset())
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, p.management+"/set-renewal-info/", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	res, err := server.client.HTTPClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		t.Fatalf("set renewal info: %s", res.Status)
	}
}

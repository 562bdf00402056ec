package proxy

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/nettest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const loopback = "127.0.0.1"

// isolated is the client for requests that are not retried. Closing any httptest.Server closes the idle
// connections of the default client, which can fail a request whose response has no body.
var isolated = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

func reservePort(t *testing.T) int32 { return int32(nettest.ReservePort(t)) }

// fixture is a running gateway without an API server.
type fixture struct {
	*testing.T
	*gateway
	http, https, manage int32
	stop                context.CancelFunc
	stopped             chan error
	log                 *lines
	slices              map[string][]*discoveryv1.EndpointSlice
}

// start starts a gateway with an HTTP and an HTTPS listener for any name.
func start(t *testing.T, changes ...func(*Options)) *fixture {
	t.Helper()
	f := &fixture{T: t, http: reservePort(t), https: reservePort(t), manage: reservePort(t), stopped: make(chan error, 1), log: &lines{}, slices: map[string][]*discoveryv1.EndpointSlice{}}
	o := Options{Host: loopback, ManagementPort: int(f.manage), AccessLog: f.log, Goodbye: 100 * time.Millisecond}
	for _, change := range changes {
		change(&o)
	}
	var ctx context.Context
	ctx, f.stop = context.WithCancel(context.Background())
	var err error
	if f.gateway, err = newGateway(ctx, o); err != nil {
		t.Fatal(err)
	}
	go func() { f.stopped <- f.run(ctx, o, func(ctx context.Context) { <-ctx.Done() }) }()
	t.Cleanup(func() {
		f.stop()
		if err := <-f.stopped; err != nil {
			t.Error(err)
		}
	})
	f.endpoints.Replace(nil)
	f.documents.Replace([]*corev1.Secret{
		document(routing.KindListener, "http", routing.Listener{Parent: "Ingress", Name: "http", Port: f.http, PublicPort: 80, Protocol: routing.HTTP}),
		document(routing.KindListener, "https", routing.Listener{Parent: "Ingress", Name: "https", Port: f.https, PublicPort: 443, Protocol: routing.HTTPS, Certificates: []string{"certificate"}}),
		certificateFor("certificate", "app.example.com", "*.apps.example.com"),
	})
	f.eventually("the gateway is ready", func() error { return status(http.Get(f.url(f.manage, "/readyz"))) })
	return f
}

func (f *fixture) url(port int32, path string) string {
	return fmt.Sprintf("http://%s:%d%s", loopback, port, path)
}

func (f *fixture) eventually(what string, try func() error) {
	f.Helper()
	if err := poll.Until(f.Context(), time.Minute, func(context.Context) error { return try() }); err != nil {
		f.Fatalf("wait until %s: %s", what, err)
	}
}

// status returns an error unless a response has the status 200.
func status(r *http.Response, err error) error {
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if body, _ := io.ReadAll(r.Body); r.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d: %s", r.StatusCode, body)
	}
	return nil
}

func document(kind, name string, value any) *corev1.Secret {
	data, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{routing.Label: kind}}, Data: map[string][]byte{routing.Key: data}}
}

// certificateFor returns a self-signed certificate.
func certificateFor(name string, hosts ...string) *corev1.Secret {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name}, DNSNames: hosts, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		panic(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		panic(err)
	}
	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{routing.Label: routing.KindCertificate}}, Data: map[string][]byte{
		corev1.TLSCertKey:       pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		corev1.TLSPrivateKeyKey: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}),
	}}
}

func keyPair(t *testing.T, s *corev1.Secret) tls.Certificate {
	t.Helper()
	pair, err := tls.X509KeyPair(s.Data[corev1.TLSCertKey], s.Data[corev1.TLSPrivateKeyKey])
	if err != nil {
		t.Fatal(err)
	}
	return pair
}

// route publishes a route for both listeners. Its name is that of the document.
func (f *fixture) route(name string, rules ...routing.Rule) {
	f.documents.Update(document(routing.KindRoute, name, routing.Route{
		Kind: "HTTPRoute", Namespace: "shop", Name: name, Rules: rules,
		Attachments: []routing.Attachment{{Parent: "Ingress", Listener: "http"}, {Parent: "Ingress", Listener: "https"}},
	}))
}

// prefix returns a rule for paths that sends requests to Services.
func prefix(path string, services ...string) routing.Rule {
	r := routing.Rule{ConnectTimeout: time.Minute, Matches: []routing.Match{{Path: &routing.ValueMatch{Type: routing.Prefix, Value: path}}}}
	for _, s := range services {
		r.Backends = append(r.Backends, routing.Backend{Weight: 1, Namespace: "shop", Service: s, PortName: "http"})
	}
	return r
}

// service sets the endpoints of a Service. Each has an EndpointSlice, because their ports differ.
func (f *fixture) service(name string, addresses ...string) {
	old := f.slices[name]
	f.slices[name] = nil
	for _, a := range addresses {
		slice := sliceOf(name, a, true)
		f.slices[name] = append(f.slices[name], slice)
		f.endpoints.Update(slice)
	}
	for _, slice := range old {
		if !slices.ContainsFunc(f.slices[name], func(s *discoveryv1.EndpointSlice) bool { return s.Name == slice.Name }) {
			f.endpoints.Delete(slice)
		}
	}
}

func sliceOf(service, address string, ready bool) *discoveryv1.EndpointSlice {
	a := netip.MustParseAddrPort(address)
	port, protocol, portName, terminating := int32(a.Port()), corev1.ProtocolTCP, "http", !ready
	return &discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "shop", Name: fmt.Sprintf("%s-%d", service, port), Labels: map[string]string{discoveryv1.LabelServiceName: service},
		},
		AddressType: discoveryv1.AddressTypeIPv4, Ports: []discoveryv1.EndpointPort{{Name: &portName, Port: &port, Protocol: &protocol}},
		Endpoints: []discoveryv1.Endpoint{{
			Addresses: []string{a.Addr().String()}, Conditions: discoveryv1.EndpointConditions{Ready: &ready, Serving: new(true), Terminating: &terminating},
		}},
	}
}

// backendFor starts a server and returns its address.
func backendFor(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	s := httptest.NewServer(handler)
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// lines is an access log in memory.
type lines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

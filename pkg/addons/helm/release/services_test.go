package release

import (
	"crypto/tls"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/util/cert"
	"k8s.io/utils/ptr"
)

func someServices() *services {
	named := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "tools", Name: name} }
	slice := &discoveryv1.EndpointSlice{ObjectMeta: named("pods-1"), Endpoints: []discoveryv1.Endpoint{
		{Addresses: []string{"10.42.0.1"}, Conditions: discoveryv1.EndpointConditions{Ready: ptr.To(false)}},
		{Addresses: []string{"10.42.0.2"}},
		{Addresses: []string{"10.42.0.3"}, Hostname: ptr.To("pods-2")},
	}}
	slice.Labels = map[string]string{discoveryv1.LabelServiceName: "pods"}
	return &services{namespace: "tools", domain: "cluster.test", client: fake.NewClientset(
		&corev1.Service{ObjectMeta: named("repo"), Spec: corev1.ServiceSpec{ClusterIP: "127.0.0.1"}},
		&corev1.Service{ObjectMeta: named("pods"), Spec: corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone}}, slice,
		&corev1.Service{ObjectMeta: named("alias"), Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName, ExternalName: "charts.example"}},
	)}
}

// The names are those of "DNS for Services and Pods" in the documentation of Kubernetes.
func TestNamesOfServicesResolveAsInPods(t *testing.T) {
	t.Parallel()
	for host, want := range map[string]string{
		"repo": "127.0.0.1", "repo.tools": "127.0.0.1", "repo.tools.svc": "127.0.0.1", "Repo.tools.svc.cluster.test.": "127.0.0.1",
		"pods.tools": "10.42.0.2", "pods-2.pods.tools.svc": "10.42.0.3", "alias.tools": "charts.example",
		"charts.example": "", "repo.tools.svc.example.com": "", "192.0.2.1": "",
		"other.tools.svc": `resolve other.tools.svc: services "other" not found`,
	} {
		got, err := someServices().lookup(t.Context(), host)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: %q, want %q", host, got, want)
		}
	}
}

func TestRepositoryInClusterCanRequireClientCertificate(t *testing.T) {
	t.Parallel()
	chart := archive(t, "1.0.0")
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(chart) }))
	serving, servingKey, err := cert.GenerateSelfSignedCertKey("repo.tools.svc", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(serving, servingKey)
	if err != nil {
		t.Fatal(err)
	}
	srv.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert}
	srv.StartTLS()
	defer srv.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[1]})
	s := Source{Chart: strings.Replace(srv.URL, "127.0.0.1", "repo.tools.svc", 1) + "/web.tgz", CA: string(ca), services: someServices()}
	if _, err := s.load(t.Context()); err == nil {
		t.Error("the chart was downloaded without a certificate")
	}
	s.ClientCert = serving
	loads(t, s, "authSecret: tls.crt and tls.key")
	s.ClientKey = servingKey
	loads(t, s, "1.0.0")
}

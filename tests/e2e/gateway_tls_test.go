//go:build e2e

package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// appWithTLS is an application with a certificate of its own, which rejects GET with the status 400. One
// Ingress passes connections to it, and another one requires certificates of clients.
const appWithTLS = `
apiVersion: v1
kind: Pod
metadata: {name: db, namespace: gateway, labels: {app: db}}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - {name: web, image: ` + scenario.WebImage + `, imagePullPolicy: Never, args: [admit, pod.example.com]}
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: gateway}
spec: {selector: {app: db}, ports: [{port: 443, targetPort: 8443}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: passed, namespace: gateway, annotations: {nginx.ingress.kubernetes.io/ssl-passthrough: "true"}}
spec:
  ingressClassName: nginx
  rules:
  - host: passed.example.com
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: db, port: {number: 443}}}}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: members, namespace: gateway, annotations: {nginx.ingress.kubernetes.io/auth-tls-secret: gateway/clients}}
spec:
  ingressClassName: nginx
  rules:
  - host: members.example.com
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
`

// serveTLS checks certificates of clients, and connections that an Ingress and a TLSRoute pass through.
func serveTLS(t *testing.T, s *scenario.Server, site *scenario.Visitor) {
	s.MustKubectl(t, "-n", "gateway", "create", "secret", "generic", "clients", "--from-file=ca.crt=/root/shop.crt")
	s.Apply(t, appWithTLS)
	defer s.MustKubectlInput(t, appWithTLS, "delete", "-f", "-")
	route := scenario.Block(t, "reference/gateway.md", "tlsroute")
	s.MustKubectlInput(t, route, "-n", "gateway", "apply", "-f", "-")
	defer s.MustKubectlInput(t, route, "-n", "gateway", "delete", "-f", "-")

	awaitHTTPStatus(t, site, "https://members.example.com/", http.StatusBadRequest)
	pair, err := tls.X509KeyPair([]byte(s.MustShell(t, "cat /root/shop.crt")), []byte(s.MustShell(t, "cat /root/shop.key")))
	if err != nil {
		t.Fatal(err)
	}
	member, transport := &scenario.Visitor{Client: site.Client}, site.Transport.(*http.Transport).Clone()
	transport.TLSClientConfig.Certificates, transport.DisableKeepAlives, member.Transport = []tls.Certificate{pair}, true, transport
	awaitHTTPStatus(t, member, "https://members.example.com/", http.StatusOK)

	for _, name := range []string{"passed.example.com", "db.example.com"} {
		hosts.Eventually(t, scenario.PodUp, name+" has the certificate of the pod", func(ctx context.Context) error {
			r, err := member.Fetch(ctx, "https://"+name+"/")
			if err == nil && (r.StatusCode != http.StatusBadRequest || !slices.Contains(r.TLS.PeerCertificates[0].DNSNames, "pod.example.com")) {
				err = fmt.Errorf("status %d with a certificate for %v", r.StatusCode, r.TLS.PeerCertificates[0].DNSNames)
			}
			return err
		})
	}
	s.MustKubectl(t, "-n", "gateway", "wait", "tlsroute/db", "--for=jsonpath={.status.parents[0].conditions[0].status}=True", "--timeout=2m")
}

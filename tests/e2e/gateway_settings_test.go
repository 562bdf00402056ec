//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const routeToOtherNamespace = `
apiVersion: traefik.io/v1alpha1
kind: IngressRoute
metadata: {name: edge, namespace: default}
spec:
  routes: [{match: 'Host("a.lab.test")', services: [{name: web, namespace: gateway, port: 80}]}]
`

const settingsOfTraefik = `
apiVersion: helm.cattle.io/v1
kind: HelmChartConfig
metadata: {name: traefik, namespace: kube-system}
spec: {valuesContent: "{ports: {web: {redirectTo: {port: websecure}}}, service: {type: ClusterIP}}"}
---
apiVersion: traefik.io/v1alpha1
kind: TLSStore
metadata: {name: default, namespace: gateway}
spec: {defaultCertificate: {secretName: wildcard}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata: {name: edge, namespace: gateway}
spec:
  from: [{group: traefik.io, kind: IngressRoute, namespace: default}]
  to: [{group: "", kind: Service}]
`

// applySettingsForAllSites checks that the objects of a k3s user, and then the settings of kelp, take
// effect and lose it while kelp runs.
func applySettingsForAllSites(t *testing.T, s *scenario.Server, site *scenario.Visitor) {
	const plain = "http://a.lab.test/"
	s.Apply(t, routeToOtherNamespace)
	defer s.MustKubectlInput(t, routeToOtherNamespace, "delete", "-f", "-")
	awaitHTTPStatus(t, site, plain, http.StatusServiceUnavailable)

	s.Apply(t, settingsOfTraefik)
	defer s.MustKubectlInput(t, settingsOfTraefik, "delete", "--ignore-not-found", "-f", "-")
	awaitHTTPStatus(t, site, plain, http.StatusMovedPermanently)
	replaceWildcard(t, s, site, "first")
	if out := s.MustShell(t, "kelp doctor || true"); !strings.Contains(out, "kelp ignores service.type") {
		t.Errorf("kelp doctor does not report the value that limits access: %s", out)
	}
	s.MustKubectlInput(t, settingsOfTraefik, "delete", "-f", "-")
	awaitHTTPStatus(t, site, plain, http.StatusServiceUnavailable)

	defer awaitHTTPStatus(t, site, plain, http.StatusServiceUnavailable)
	defer s.MustWriteFile(t, scenario.ConfigFile, s.MustShell(t, "cat "+scenario.ConfigFile))
	s.MustWriteFile(t, scenario.ConfigFile, "gateway: {redirectToHTTPS: true, defaultCertificate: gateway/wildcard, allowCrossNamespace: true}\n")
	awaitHTTPStatus(t, site, plain, http.StatusMovedPermanently)
	replaceWildcard(t, s, site, "renewed")
}

// replaceWildcard stores a certificate with a subject, and waits until the site works with it.
func replaceWildcard(t *testing.T, s *scenario.Server, site *scenario.Visitor, subject string) {
	t.Helper()
	s.MustShell(t, `cd /root
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=`+subject+` -addext 'subjectAltName=DNS:*.lab.test' -keyout lab.key -out lab.crt 2>/dev/null
kelp kubectl -n gateway create secret tls wildcard --cert=lab.crt --key=lab.key --dry-run=client -o yaml | kelp kubectl apply -f -`)
	hosts.Eventually(t, scenario.PodUp, "the site has the certificate "+subject, func(ctx context.Context) error {
		site.CloseIdleConnections()
		r, err := site.Fetch(ctx, "https://a.lab.test/")
		if err != nil {
			return err
		}
		if got := r.TLS.PeerCertificates[0].Subject.CommonName; got != subject || r.StatusCode != http.StatusOK {
			return fmt.Errorf("got %s with the certificate %q", r.Status, got)
		}
		return nil
	})
}

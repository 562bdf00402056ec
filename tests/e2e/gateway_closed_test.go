//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// middlewareOfPort asks for a Middleware for all requests with HTTP.
const middlewareOfPort = `
apiVersion: helm.cattle.io/v1
kind: HelmChartConfig
metadata: {name: traefik, namespace: kube-system}
spec: {valuesContent: "ports: {web: {middlewares: [kube-system-office@kubernetescrd]}}"}
`

// closeUnprotectedSites checks that a site is closed for as long as it asks for protection that kelp cannot give.
func closeUnprotectedSites(t *testing.T, s *scenario.Server, site *scenario.Visitor) {
	const name, url, annotation = "other-503", "http://other-503.example.com/", "haproxy.org/allow-list"
	ingress := fmt.Sprintf(otherIngress, 503)
	s.Apply(t, ingress)
	defer s.MustKubectlInput(t, ingress, "delete", "-f", "-")
	s.MustKubectl(t, "-n", "gateway", "annotate", "ingress", name, annotation+"=10.0.0.0/8")
	s.AwaitEvent(t, "gateway", name, annotation)
	awaitHTTPStatus(t, site, url, http.StatusServiceUnavailable)
	s.MustKubectl(t, "-n", "gateway", "annotate", "ingress", name, annotation+"-")
	awaitHTTPStatus(t, site, url, http.StatusOK)

	s.Apply(t, middlewareOfPort)
	defer s.MustKubectlInput(t, middlewareOfPort, "delete", "--ignore-not-found", "-f", "-")
	awaitHTTPStatus(t, site, url, http.StatusServiceUnavailable)
	awaitHTTPStatus(t, site, "https://shop.example.com/", http.StatusOK)
	s.AwaitEvent(t, "gateway", name, "ports.web.middlewares")
	s.MustKubectlInput(t, middlewareOfPort, "delete", "-f", "-")
	awaitHTTPStatus(t, site, url, http.StatusOK)
}

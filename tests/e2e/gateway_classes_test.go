//go:build e2e

package e2e

import (
	"net/http"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// internalSites have a class of their own. The objects of Traefik have the API group of Traefik 2.
const internalSites = `
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: wiki, namespace: gateway}
spec:
  ingressClassName: internal
  rules:
  - host: wiki.example.com
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
---
apiVersion: traefik.containo.us/v1alpha1
kind: Middleware
metadata: {name: prefix, namespace: gateway}
spec: {addPrefix: {prefix: /old}}
---
apiVersion: traefik.containo.us/v1alpha1
kind: IngressRoute
metadata: {name: old, namespace: gateway, annotations: {kubernetes.io/ingress.class: internal}}
spec:
  routes: [{match: 'Host("old.example.com")', middlewares: [{name: prefix}], services: [{name: web, port: 80}]}]
`

// serveOwnClass checks that a class is served after the command that its events name, and only to the
// clients in that command.
func serveOwnClass(t *testing.T, s *scenario.Server, site *scenario.Visitor) {
	s.Apply(t, internalSites)
	defer s.MustKubectlInput(t, internalSites, "delete", "-f", "-")
	s.AwaitEvent(t, "gateway", "wiki", "kelp ingress serve internal --like nginx")
	s.AwaitEvent(t, "gateway", "old", "kelp ingress serve internal --like traefik")
	awaitHTTPStatus(t, site, "http://wiki.example.com/", http.StatusNotFound)
	s.RunBlock(t, "networking.md", "serve", nil)
	defer s.MustKubectl(t, "delete", "ingressclass", "internal")
	awaitHTTPStatus(t, site, "http://wiki.example.com/", http.StatusForbidden)
	awaitHTTPStatus(t, site, "http://old.example.com/", http.StatusForbidden)
	s.MustShell(t, "kelp ingress serve internal --like nginx --from all")
	if r := awaitHTTPStatus(t, site, "https://wiki.example.com/", http.StatusOK); r.Header.Get("Strict-Transport-Security") == "" {
		t.Error("the class does not behave like ingress-nginx, which sends Strict-Transport-Security")
	}
	if r := awaitHTTPStatus(t, site, "http://old.example.com/a", http.StatusOK); r.Header.Get("Path") != "/old/a" {
		t.Errorf("the application got the path %q, want /old/a", r.Header.Get("Path"))
	}
}

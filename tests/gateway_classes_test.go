//go:build e2e

package tests

import (
	"net/http"
	"testing"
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
func (s *server) serveOwnClass(t *testing.T, site *visitor) {
	s.apply(t, internalSites)
	defer s.kubectlInput(t, internalSites, "delete", "-f", "-")
	s.awaitEvent(t, "gateway", "wiki", "kelp ingress serve internal --like nginx")
	s.awaitEvent(t, "gateway", "old", "kelp ingress serve internal --like traefik")
	site.await(t, "http://wiki.example.com/", http.StatusNotFound)
	s.runBlock(t, "ingress.md", "serve", nil)
	defer s.kubectl(t, "delete", "ingressclass", "internal")
	site.await(t, "http://wiki.example.com/", http.StatusForbidden)
	site.await(t, "http://old.example.com/", http.StatusForbidden)
	s.run(t, "kelp ingress serve internal --like nginx --from all")
	if r := site.await(t, "https://wiki.example.com/", http.StatusOK); r.Header.Get("Strict-Transport-Security") == "" {
		t.Error("the class does not behave like ingress-nginx, which sends Strict-Transport-Security")
	}
	if r := site.await(t, "http://old.example.com/a", http.StatusOK); r.Header.Get("Path") != "/old/a" {
		t.Errorf("the application got the path %q, want /old/a", r.Header.Get("Path"))
	}
}

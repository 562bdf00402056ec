//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// gatewayApp is an application that finishes its requests before it stops, and Ingresses for it. Both
// hosts use HTTPS; the first one serves HTTP, too.
const gatewayApp = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: gateway}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 60
      containers:
      - name: web
        image: ` + scenario.WebImage + `
        imagePullPolicy: Never
        lifecycle: {preStop: {sleep: {seconds: 10}}}
        readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: gateway}
spec: {selector: {app: web}, ports: [{name: http, port: 80, targetPort: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop, namespace: gateway, annotations: {nginx.ingress.kubernetes.io/ssl-redirect: "false"}}
spec:
  tls: [{hosts: [shop.example.com], secretName: shop}]
  rules:
  - host: shop.example.com
    http:
      paths:
      - {path: /, pathType: Prefix, backend: {service: {name: web, port: {name: http}}}}
      - {path: /exact, pathType: Exact, backend: {service: {name: missing, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: admin
  namespace: gateway
  annotations:
    kubernetes.io/ingress.class: nginx
    nginx.ingress.kubernetes.io/auth-type: basic
    nginx.ingress.kubernetes.io/auth-secret: users
    nginx.ingress.kubernetes.io/rewrite-target: /$2
    nginx.ingress.kubernetes.io/limit-rate: "5"
spec:
  tls: [{hosts: [admin.example.com]}]
  rules:
  - host: admin.example.com
    http: {paths: [{path: /panel(/|$)(.*), pathType: ImplementationSpecific, backend: {service: {name: web, port: {number: 80}}}}]}
`

// otherIngress is an Ingress with a number.
const otherIngress = `
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: other-%[1]d, namespace: gateway}
spec:
  rules:
  - host: other-%[1]d.example.com
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
`

// An application behind an Ingress is available from other machines by HTTP and HTTPS. Requests
// continue while pods and routes change.
func TestGateway(t *testing.T) {
	s := scenario.SharedServer(t)
	s.AwaitGateway(t)
	s.Namespace(t, "gateway")
	// The pods accept connections from the gateway, and no others.
	s.MustKubectlInput(t, scenario.Block(t, "networking.md", "policy"), "-n", "gateway", "apply", "-f", "-")
	s.MustShell(t, scenario.SecretsOfGatewayApp)
	s.Apply(t, gatewayApp)
	site := scenario.NewVisitor(t, s)
	awaitHTTPStatus(t, site, "http://shop.example.com/", http.StatusOK)

	t.Run("hosts and paths", func(t *testing.T) {
		awaitHTTPStatus(t, site, "https://shop.example.com/any/path", http.StatusOK)
		awaitHTTPStatus(t, site, "https://shop.example.com/exact", http.StatusServiceUnavailable)
		awaitHTTPStatus(t, site, "https://shop.example.com/exact/not", http.StatusOK)
		awaitHTTPStatus(t, site, "http://other.example.com/", http.StatusNotFound)
		s.AwaitEvent(t, "gateway", "shop", "Service missing does not exist")
	})
	t.Run("address of the client", func(t *testing.T) {
		for _, url := range []string{"http://shop.example.com/", "https://shop.example.com/"} {
			if r := awaitHTTPStatus(t, site, url, http.StatusOK); r.Header.Get("Client") != hosts.Gateway {
				t.Errorf("%s: the application got the client address %q, want %s", url, r.Header.Get("Client"), hosts.Gateway)
			}
		}
	})
	t.Run("address of the Ingress", func(t *testing.T) { awaitIngressAddress(t, s, "shop", s.Address) })
	t.Run("class and annotations", func(t *testing.T) {
		r := awaitHTTPStatus(t, site, "http://admin.example.com/panel/users", http.StatusPermanentRedirect)
		if to := r.Header.Get("Location"); to != "https://admin.example.com/panel/users" {
			t.Errorf("redirected to %q", to)
		}
		awaitHTTPStatus(t, site, "https://admin.example.com/panel/users", http.StatusUnauthorized)
		if r := awaitHTTPStatus(t, site, "https://alice:secret@admin.example.com/panel/users", http.StatusOK); r.Header.Get("Path") != "/users" {
			t.Errorf("the application got the path %q, want /users", r.Header.Get("Path"))
		}
		s.AwaitEvent(t, "gateway", "admin", "nginx.ingress.kubernetes.io/limit-rate")
	})
	t.Run("IngressRoute", func(t *testing.T) { serveIngressRoute(t, s, site) })
	t.Run("class of the user", func(t *testing.T) { serveOwnClass(t, s, site) })
	t.Run("settings for all sites", func(t *testing.T) { applySettingsForAllSites(t, s, site) })
	t.Run("missing protection", func(t *testing.T) { closeUnprotectedSites(t, s, site) })
	t.Run("TLS of clients and pods", func(t *testing.T) { serveTLS(t, s, site) })
	t.Run("constant load", func(t *testing.T) { changeUnderLoad(t, s, site) })
	t.Run("disabled", func(t *testing.T) { disableGateway(t, s, site) })
}

// changedMiddleware replaces that of docs/reference/gateway.md. Its Secret does not exist at first.
const changedMiddleware = `
apiVersion: traefik.io/v1alpha1
kind: Middleware
metadata: {name: strip, namespace: gateway}
spec: {basicAuth: {secret: later}}
`

// classOfTraefik is the IngressClass that the chart of Traefik brings.
const classOfTraefik = `
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: traefik}
spec: {controller: traefik.io/ingress-controller}
`

// serveIngressRoute checks that an IngressRoute follows its Middleware, the Secret of that, and its class.
func serveIngressRoute(t *testing.T, s *scenario.Server, site *scenario.Visitor) {
	const url = "https://route.example.com/shop/cart"
	s.MustKubectlInput(t, scenario.Block(t, "networking.md", "ingressroute"), "-n", "gateway", "apply", "-f", "-")
	defer s.MustKubectl(t, "-n", "gateway", "delete", "ingressroute", "web")
	if r := awaitHTTPStatus(t, site, url, http.StatusOK); r.Header.Get("Path") != "/cart" {
		t.Errorf("the application got the path %q, want /cart", r.Header.Get("Path"))
	}
	s.Apply(t, changedMiddleware)
	awaitHTTPStatus(t, site, url, http.StatusServiceUnavailable)
	s.AwaitEvent(t, "gateway", "web", "does not exist")
	if out := s.MustShell(t, "kelp doctor || true"); !strings.Contains(out, "route.example.com cannot serve") {
		t.Errorf("kelp doctor does not report the IngressRoute: %s", out)
	}
	s.MustKubectl(t, "-n", "gateway", "create", "secret", "generic", "later", "--from-literal=username=alice", "--from-literal=password=secret")
	awaitHTTPStatus(t, site, url, http.StatusUnauthorized)
	s.Apply(t, classOfTraefik)
	awaitHTTPStatus(t, site, url, http.StatusNotFound)
	s.MustKubectl(t, "delete", "ingressclass", "traefik")
	s.RunBlock(t, "reference/gateway.md", "class", nil)
	defer s.MustKubectl(t, "delete", "ingressclass", "traefik")
	awaitHTTPStatus(t, site, "https://alice:secret@route.example.com/shop/cart", http.StatusOK)
}

// awaitIngressAddress waits until an Ingress has this address, or none if it is "".
func awaitIngressAddress(t *testing.T, s *scenario.Server, name, address string) {
	t.Helper()
	hosts.Eventually(t, scenario.Soon, fmt.Sprintf("Ingress %s has the address %q", name, address), func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", "gateway", "get", "ingress", name, "-o", "jsonpath={.status.loadBalancer.ingress[*].ip}")
		if err == nil && out != address {
			return fmt.Errorf("it has %q", out)
		}
		return err
	})
}

// changeUnderLoad replaces the pods of the application and of the gateway, and changes other
// Ingresses, while clients send requests. None of them may fail.
func changeUnderLoad(t *testing.T, s *scenario.Server, site *scenario.Visitor) {
	load := site.StartLoad(t, "http://shop.example.com/", "https://shop.example.com/")
	load.AwaitRequests(t)
	for _, workload := range []string{"gateway deployment/web", "kelp-gateway daemonset/gateway"} {
		namespace, name, _ := strings.Cut(workload, " ")
		s.MustKubectl(t, "-n", namespace, "rollout", "restart", name)
		s.MustKubectl(t, "-n", namespace, "rollout", "status", name, "--timeout=5m")
		awaitNoTerminatingPods(t, s, namespace)
		load.AwaitRequests(t)
	}
	var others strings.Builder
	for i := range 50 {
		fmt.Fprintf(&others, "---\n"+otherIngress, i)
	}
	s.Apply(t, others.String())
	awaitHTTPStatus(t, site, "http://other-49.example.com/", http.StatusOK)
	s.MustKubectlInput(t, others.String(), "delete", "-f", "-")
	awaitHTTPStatus(t, site, "http://other-49.example.com/", http.StatusNotFound)
	load.AwaitRequests(t)
	load.Finish(t)
}

func awaitNoTerminatingPods(t *testing.T, s *scenario.Server, namespace string) {
	t.Helper()
	hosts.Eventually(t, 2*scenario.PodUp, "the old pods in "+namespace+" have stopped", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", namespace, "get", "pods", "-o", "jsonpath={.items[*].metadata.deletionTimestamp}")
		if err == nil && out != "" {
			err = errors.New("some are terminating")
		}
		return err
	})
}

// disableGateway disables the gateway while kelp runs, and enables it again.
func disableGateway(t *testing.T, s *scenario.Server, site *scenario.Visitor) {
	original := s.MustShell(t, "cat "+scenario.ConfigFile)
	t.Cleanup(func() {
		if err := s.WriteFile(scenario.ContextOf(t), scenario.ConfigFile, original); err != nil {
			t.Error(err)
		}
	})
	s.MustWriteFile(t, scenario.ConfigFile, "components: {disable: [gateway-api]}\n")
	s.AwaitComponentError(t, "gateway-api", "disabled")
	awaitHTTPStatus(t, site, "https://shop.example.com/", http.StatusOK) // an Ingress
	s.MustWriteFile(t, scenario.ConfigFile, "components: {disable: [traefik]}\n")
	hosts.Eventually(t, 2*scenario.PodUp, "the objects of the gateway are deleted", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "daemonsets,ingressclasses,clusterroles", "-A", "-o", "name")
		if err == nil && (strings.Contains(out, "daemonset.apps/gateway") || strings.Contains(out, "kelp-gateway") || strings.Contains(out, "ingressclass.networking.k8s.io/kelp")) {
			err = errors.New("some still exist")
		}
		return err
	})
	awaitIngressAddress(t, s, "shop", "")
	s.AwaitComponentError(t, "ingress", "disabled")
	s.MustWriteFile(t, scenario.ConfigFile, original)
	s.AwaitGateway(t)
	awaitHTTPStatus(t, site, "https://shop.example.com/", http.StatusOK)
	awaitIngressAddress(t, s, "shop", s.Address)
}

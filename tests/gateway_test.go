//go:build e2e

package tests

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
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
        image: ` + webImage + `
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

// secretsOfGatewayApp creates a certificate in /root/shop.crt, and the user alice with the password
// secret.
const secretsOfGatewayApp = `cd /root
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=shop -addext subjectAltName=DNS:shop.example.com -keyout shop.key -out shop.crt 2>/dev/null
kelp kubectl -n gateway create secret tls shop --cert=shop.crt --key=shop.key
kelp kubectl -n gateway create secret generic users --from-literal=auth="alice:$(openssl passwd -apr1 secret)"
`

// awaitGateway waits until each node has a ready gateway pod.
func (s *server) awaitGateway(t *testing.T) {
	t.Helper()
	hosts.Eventually(t, ready, "the gateway is ready", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", "kelp-gateway", "get", "daemonset", "gateway", "-o", "jsonpath={.status.desiredNumberScheduled} {.status.numberReady} {.status.updatedNumberScheduled}")
		if n := strings.Fields(out); err == nil && (len(n) != 3 || n[0] == "0" || n[0] != n[1] || n[0] != n[2]) {
			return fmt.Errorf("desired, ready and updated pods: %s", out)
		}
		return err
	})
}

// An application behind an Ingress is available from other machines by HTTP and HTTPS. Requests
// continue while pods and routes change.
func TestGateway(t *testing.T) {
	s := sharedServer(t)
	s.awaitGateway(t)
	s.namespace(t, "gateway")
	// The pods accept connections from the gateway, and no others.
	s.kubectlInput(t, block(t, "ingress.md", "policy"), "-n", "gateway", "apply", "-f", "-")
	s.run(t, secretsOfGatewayApp)
	s.apply(t, gatewayApp)
	site := newVisitor(t, s)
	site.await(t, "http://shop.example.com/", http.StatusOK)

	t.Run("hosts and paths", func(t *testing.T) {
		site.await(t, "https://shop.example.com/any/path", http.StatusOK)
		site.await(t, "https://shop.example.com/exact", http.StatusServiceUnavailable)
		site.await(t, "https://shop.example.com/exact/not", http.StatusOK)
		site.await(t, "http://other.example.com/", http.StatusNotFound)
		s.awaitEvent(t, "gateway", "shop", "Service missing does not exist")
	})
	t.Run("address of the client", func(t *testing.T) {
		for _, url := range []string{"http://shop.example.com/", "https://shop.example.com/"} {
			if r := site.await(t, url, http.StatusOK); r.Header.Get("Client") != hosts.Gateway {
				t.Errorf("%s: the application got the client address %q, want %s", url, r.Header.Get("Client"), hosts.Gateway)
			}
		}
	})
	t.Run("address of the Ingress", func(t *testing.T) { s.awaitIngressAddress(t, "shop", s.Address) })
	t.Run("class and annotations", func(t *testing.T) {
		r := site.await(t, "http://admin.example.com/panel/users", http.StatusPermanentRedirect)
		if to := r.Header.Get("Location"); to != "https://admin.example.com/panel/users" {
			t.Errorf("redirected to %q", to)
		}
		site.await(t, "https://admin.example.com/panel/users", http.StatusUnauthorized)
		if r := site.await(t, "https://alice:secret@admin.example.com/panel/users", http.StatusOK); r.Header.Get("Path") != "/users" {
			t.Errorf("the application got the path %q, want /users", r.Header.Get("Path"))
		}
		s.awaitEvent(t, "gateway", "admin", "nginx.ingress.kubernetes.io/limit-rate")
	})
	t.Run("IngressRoute", func(t *testing.T) { s.serveIngressRoute(t, site) })
	t.Run("class of the user", func(t *testing.T) { s.serveOwnClass(t, site) })
	t.Run("TLS of clients and pods", func(t *testing.T) { s.serveTLS(t, site) })
	t.Run("constant load", func(t *testing.T) { s.changeUnderLoad(t, site) })
	t.Run("disabled", func(t *testing.T) { s.disableGateway(t, site) })
}

// changedMiddleware replaces that of docs/traefik.md. Its Secret does not exist at first.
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
func (s *server) serveIngressRoute(t *testing.T, site *visitor) {
	const url = "https://route.example.com/shop/cart"
	s.kubectlInput(t, block(t, "traefik.md", "ingressroute"), "-n", "gateway", "apply", "-f", "-")
	defer s.kubectl(t, "-n", "gateway", "delete", "ingressroute", "web")
	if r := site.await(t, url, http.StatusOK); r.Header.Get("Path") != "/cart" {
		t.Errorf("the application got the path %q, want /cart", r.Header.Get("Path"))
	}
	s.apply(t, changedMiddleware)
	site.await(t, url, http.StatusServiceUnavailable)
	s.awaitEvent(t, "gateway", "web", "does not exist")
	if out := s.run(t, "kelp doctor || true"); !strings.Contains(out, "IngressRoute gateway/web cannot serve") {
		t.Errorf("kelp doctor does not report the IngressRoute: %s", out)
	}
	s.kubectl(t, "-n", "gateway", "create", "secret", "generic", "later", "--from-literal=username=alice", "--from-literal=password=secret")
	site.await(t, url, http.StatusUnauthorized)
	s.apply(t, classOfTraefik)
	site.await(t, url, http.StatusNotFound)
	s.kubectl(t, "delete", "ingressclass", "traefik")
	s.runBlock(t, "ingress.md", "class", nil)
	defer s.kubectl(t, "delete", "ingressclass", "traefik")
	site.await(t, "https://alice:secret@route.example.com/shop/cart", http.StatusOK)
}

// awaitIngressAddress waits until an Ingress has this address, or none if it is "".
func (s *server) awaitIngressAddress(t *testing.T, name, address string) {
	t.Helper()
	hosts.Eventually(t, soon, fmt.Sprintf("Ingress %s has the address %q", name, address), func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", "gateway", "get", "ingress", name, "-o", "jsonpath={.status.loadBalancer.ingress[*].ip}")
		if err == nil && out != address {
			return fmt.Errorf("it has %q", out)
		}
		return err
	})
}

// changeUnderLoad replaces the pods of the application and of the gateway, and changes other
// Ingresses, while clients send requests. None of them may fail.
func (s *server) changeUnderLoad(t *testing.T, site *visitor) {
	load := site.load(t, "http://shop.example.com/", "https://shop.example.com/")
	load.awaitRequests(t)
	for _, workload := range []string{"gateway deployment/web", "kelp-gateway daemonset/gateway"} {
		namespace, name, _ := strings.Cut(workload, " ")
		s.kubectl(t, "-n", namespace, "rollout", "restart", name)
		s.kubectl(t, "-n", namespace, "rollout", "status", name, "--timeout=5m")
		s.awaitNoTerminatingPods(t, namespace)
		load.awaitRequests(t)
	}
	var others strings.Builder
	for i := range 50 {
		fmt.Fprintf(&others, "---\n"+otherIngress, i)
	}
	s.apply(t, others.String())
	site.await(t, "http://other-49.example.com/", http.StatusOK)
	s.kubectlInput(t, others.String(), "delete", "-f", "-")
	site.await(t, "http://other-49.example.com/", http.StatusNotFound)
	load.awaitRequests(t)
	load.finish(t)
}

func (s *server) awaitNoTerminatingPods(t *testing.T, namespace string) {
	t.Helper()
	hosts.Eventually(t, 2*podUp, "the old pods in "+namespace+" have stopped", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", namespace, "get", "pods", "-o", "jsonpath={.items[*].metadata.deletionTimestamp}")
		if err == nil && out != "" {
			err = errors.New("some are terminating")
		}
		return err
	})
}

// disableGateway disables the gateway while kelp runs, and enables it again.
func (s *server) disableGateway(t *testing.T, site *visitor) {
	original := s.run(t, "cat "+configFile)
	t.Cleanup(func() {
		if err := s.WriteFile(contextOf(t), configFile, original); err != nil {
			t.Error(err)
		}
	})
	s.write(t, configFile, "components: {disable: [gateway-api]}\n")
	s.awaitComponentError(t, "gateway-api", "disabled")
	site.await(t, "https://shop.example.com/", http.StatusOK) // an Ingress
	s.write(t, configFile, "components: {disable: [traefik]}\n")
	hosts.Eventually(t, 2*podUp, "the objects of the gateway are deleted", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "daemonsets,ingressclasses,clusterroles", "-A", "-o", "name")
		if err == nil && (strings.Contains(out, "daemonset.apps/gateway") || strings.Contains(out, "kelp-gateway") || strings.Contains(out, "ingressclass.networking.k8s.io/kelp")) {
			err = errors.New("some still exist")
		}
		return err
	})
	s.awaitIngressAddress(t, "shop", "")
	s.awaitComponentError(t, "ingress", "disabled")
	s.write(t, configFile, original)
	s.awaitGateway(t)
	site.await(t, "https://shop.example.com/", http.StatusOK)
	s.awaitIngressAddress(t, "shop", s.Address)
}

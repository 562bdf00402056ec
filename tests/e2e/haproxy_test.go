//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// haproxyConfig is a common configuration for API servers: TCP, round robin, and a check whether
// the port accepts connections.
const haproxyConfig = `
global
  daemon
defaults
  mode http
  timeout connect 5000ms
  timeout client 50000ms
  timeout server 50000ms
frontend api
  bind *:6443
  mode tcp
  default_backend servers
backend servers
  mode tcp
  balance roundrobin
`

// bootFrontend boots a host for a load balancer.
func bootLoadBalancer(t *testing.T) *hosts.Host {
	t.Helper()
	h, err := scenario.Env.Lab.Boot(t.Context(), hosts.Spec{Name: "lb"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := h.Stop(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	return h
}

// startHAProxy starts HAProxy as the load balancer of these servers.
func startHAProxy(t *testing.T, lb *hosts.Host, servers ...*scenario.Server) {
	t.Helper()
	text := strings.Builder{}
	text.WriteString(haproxyConfig)
	for i, s := range servers {
		fmt.Fprintf(&text, "  server master%d %s:6443 check\n", i+1, s.Address)
	}
	if err := lb.WriteFile(t.Context(), "/etc/kelp-frontend.cfg", text.String()); err != nil {
		t.Fatal(err)
	}
	if _, err := lb.Run(t.Context(), "haproxy", "-f", "/etc/kelp-frontend.cfg"); err != nil {
		t.Fatal(err)
	}
}

// checkAPIThroughLoadBalancer waits until the API responds through the load balancer, from all
// servers and with a certificate that is valid for its address.
func checkAPIThroughLoadBalancer(t *testing.T, s *scenario.Server, lb *hosts.Host) {
	t.Helper()
	cfg := rest.CopyConfig(s.RESTConfig(t))
	cfg.Host, cfg.Dial = "https://"+lb.Address+":6443", scenario.Env.Lab.Dial
	hosts.Eventually(t, 2*scenario.Soon, "the API responds through the load balancer", func(ctx context.Context) error {
		for range 6 {
			one := rest.CopyConfig(cfg)
			one.TLSClientConfig.NextProtos = []string{"http/1.1"} // a new connection for each client
			client, err := kubernetes.NewForConfig(one)
			if err != nil {
				return err
			}
			if _, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{}); err != nil {
				return err
			}
		}
		return nil
	})
}

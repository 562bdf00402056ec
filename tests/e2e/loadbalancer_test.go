//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const loadBalancerService = `
apiVersion: v1
kind: Service
metadata: {name: %s, namespace: ports}
spec:
  type: LoadBalancer
  selector: {app: none}
  ports: [{port: %d}]
`

// awaitIngress waits until a Service in the namespace ports has this load balancer address, or none
// if address is empty.
func awaitIngress(t *testing.T, s *scenario.Server, name, address string) {
	t.Helper()
	hosts.Eventually(t, scenario.Soon, fmt.Sprintf("Service %s has the load balancer address %q", name, address), func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", "ports", "get", "service", name, "-o", "jsonpath={.status.loadBalancer.ingress[*].ip}")
		if err == nil && out != address {
			return fmt.Errorf("it has %q", out)
		}
		return err
	})
}

// awaitConflict waits until a Service in the namespace ports has a condition about its ports whose
// message starts with text, or no such condition if text is empty.
func awaitConflict(t *testing.T, s *scenario.Server, name, text string) {
	t.Helper()
	hosts.Eventually(t, scenario.Soon, fmt.Sprintf("Service %s has the condition %q", name, text), func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", "ports", "get", "service", name, "-o", `jsonpath={.status.conditions[?(@.type=="LoadBalancerPortsError")].message}`)
		if err == nil && (!strings.HasPrefix(out, text) || text == "" && out != "") {
			return fmt.Errorf("it has %q", out)
		}
		return err
	})
}

// listen starts a process on the host that listens on a TCP port until the end of the test.
func listen(t *testing.T, s *scenario.Server, port int) {
	t.Helper()
	s.MustShell(t, fmt.Sprintf("systemd-run --quiet --collect --unit=listen-%[1]d systemd-socket-activate --listen=0.0.0.0:%[1]d cat", port))
	t.Cleanup(func() {
		_, _ = s.Run(context.WithoutCancel(t.Context()), "systemctl", "stop", fmt.Sprintf("listen-%d", port))
	})
	hosts.Eventually(t, scenario.Soon, "a process listens", func(ctx context.Context) error {
		_, err := s.Run(ctx, "sh", "-c", fmt.Sprintf("ss -ltnH sport = %d | grep -q .", port))
		return err
	})
}

// checkPortsInUse creates a Service whose port is in use by a process on the agent. The Service
// gets only the address of the server.
func checkPortsInUse(t *testing.T, s, agent *scenario.Server) {
	s.Namespace(t, "ports")
	listen(t, agent, 9096)
	s.Apply(t, fmt.Sprintf(loadBalancerService, "web", 9096))
	awaitIngress(t, s, "web", s.Address)
	awaitConflict(t, s, "web", "port 9096/TCP is used by a process on node "+agent.Name)
}

// A Service whose port is in use gets no address. Its events and conditions name the other Service
// or the process. It gets an address when the port is free.
func TestLoadBalancerPortConflicts(t *testing.T) {
	s := scenario.SharedServer(t)
	s.Namespace(t, "ports")
	s.Apply(t, fmt.Sprintf(loadBalancerService, "first", 9099))
	awaitIngress(t, s, "first", s.Address)
	s.Apply(t, fmt.Sprintf(loadBalancerService, "second", 9099))
	s.AwaitEvent(t, "ports", "second", "9099")
	s.AwaitEvent(t, "ports", "second", "ports/first")
	awaitIngress(t, s, "second", "")
	s.MustKubectl(t, "-n", "ports", "delete", "service", "first")
	awaitIngress(t, s, "second", s.Address)

	s.Apply(t, fmt.Sprintf(loadBalancerService, "api", 6443))
	s.AwaitEvent(t, "ports", "api", "6443")
	awaitIngress(t, s, "api", "")
	s.MustKubectl(t, "get", "nodes") // the API port still works

	t.Run("node port of another Service", func(t *testing.T) {
		s.Apply(t, "apiVersion: v1\nkind: Service\nmetadata: {name: other, namespace: ports}\nspec: {type: NodePort, ports: [{port: 80, nodePort: 30123}]}\n")
		s.Apply(t, fmt.Sprintf(loadBalancerService, "thief", 30123))
		awaitConflict(t, s, "thief", "port 30123/TCP is in the node port range")
		awaitIngress(t, s, "thief", "")
	})
	t.Run("port in use by a process", func(t *testing.T) {
		listen(t, s, 9098)
		// The Service has an address when its port changes. kube-proxy must not forward the port.
		s.MustKubectl(t, "-n", "ports", "patch", "service", "second", "--type=json", `-p=[{"op": "replace", "path": "/spec/ports/0/port", "value": 9098}]`)
		awaitConflict(t, s, "second", "port 9098/TCP is used by a process on node "+s.Name)
		awaitIngress(t, s, "second", "")
		s.MustShell(t, "systemctl stop listen-9098")
		awaitIngress(t, s, "second", s.Address)
		awaitConflict(t, s, "second", "")
		s.Apply(t, fmt.Sprintf(loadBalancerService, "third", 9097))
		awaitIngress(t, s, "third", s.Address)
		s.Apply(t, fmt.Sprintf(loadBalancerService, "second", 9098)) // keeps the record of the wait
		listen(t, s, 9097)
		listen(t, s, 9098)
		awaitIngress(t, s, "second", "")       // it had to wait
		awaitIngress(t, s, "third", s.Address) // it had its port first
	})
	t.Run("address of a node among externalIPs", func(t *testing.T) {
		_, err := s.Kubectl(t.Context(), "-n", "ports", "patch", "service", "api", "-p", `{"spec":{"externalIPs":["`+s.Address+`"]}}`)
		if err == nil || !strings.Contains(err.Error(), "is an address of node "+s.Name) {
			t.Errorf("the API server accepted the address of a node in externalIPs: %v", err)
		}
	})

	s.MustKubectl(t, "-n", "ports", "patch", "service", "second", "-p", `{"spec":{"type":"ClusterIP"}}`)
	awaitIngress(t, s, "second", "")
}

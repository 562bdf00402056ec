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

// withAddresses is a configuration with addresses that Services and Gateways can have for themselves.
const withAddresses = "network: {loadBalancerAddresses: [10.89.0.0/28]}\n"

// ownAddresses contains two Services with the same port, one that requests an address, and a Gateway.
const ownAddresses = `
apiVersion: v1
kind: Service
metadata: {name: first, namespace: websites}
spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 8081, targetPort: 8080}]}
---
apiVersion: v1
kind: Service
metadata: {name: second, namespace: websites}
spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 8081, targetPort: 8080}]}
---
apiVersion: v1
kind: Service
metadata: {name: third, namespace: websites}
spec: {type: LoadBalancer, loadBalancerIP: 10.89.0.9, selector: {app: web}, ports: [{port: 8081, targetPort: 8080}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: own, namespace: websites}
spec: {gatewayClassName: kelp, listeners: [{name: http, port: 80, protocol: HTTP}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: own, namespace: websites}
spec: {parentRefs: [{name: own}], rules: [{backendRefs: [{name: web, port: 80}]}]}
`

// checkOwnAddresses creates Services and a Gateway with addresses of their own. The test application
// runs in the namespace websites. Another host sends requests to these addresses through the server.
func checkOwnAddresses(t *testing.T, s, client *scenario.Server) {
	t.Helper()
	s.Apply(t, ownAddresses)
	client.MustShell(t, "ip route replace 10.89.0.0/28 via "+s.Address)
	for _, c := range []struct{ object, path, port, address string }{
		{"service/second", "{.status.loadBalancer.ingress[*].ip}", ":8081", "10.89.0."},
		{"service/third", "{.status.loadBalancer.ingress[*].ip}", ":8081", "10.89.0.9"},
		{"gateway/own", "{.status.addresses[*].value}", "", "10.89.0."},
	} {
		hosts.Eventually(t, scenario.PodUp, c.object+" responds at an address of its own", func(ctx context.Context) error {
			address, err := s.Kubectl(ctx, "-n", "websites", "get", c.object, "-o", "jsonpath="+c.path)
			if err != nil {
				return err
			}
			if !strings.HasPrefix(address, c.address) || strings.Contains(address, " ") {
				return fmt.Errorf("it has the addresses %q", address)
			}
			out, err := client.Run(ctx, "curl", "-sSf", "--max-time", "5", "http://"+address+c.port+"/")
			if err == nil && !strings.HasPrefix(out, "hello from ") {
				err = fmt.Errorf("it responds with %q", out)
			}
			return err
		})
	}
	s.MustKubectlInput(t, ownAddresses, "delete", "-f", "-")
}

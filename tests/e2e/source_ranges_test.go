//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const serviceWithNodePort = `
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: ranges, labels: {app: web}}
spec: {terminationGracePeriodSeconds: 1, containers: [{name: web, image: ` + scenario.WebImage + `, imagePullPolicy: Never}]}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: ranges}
spec: {type: LoadBalancer, selector: {app: web}, ports: [{name: http, port: 9095, targetPort: 8080}]}
`

// The node port of a Service admits the same clients as the port of its load balancer.
func TestSourceRangesHoldAtNodePorts(t *testing.T) {
	s := scenario.SharedServer(t)
	s.Namespace(t, "ranges")
	s.Apply(t, serviceWithNodePort)
	s.AwaitPod(t, "ranges", "app=web", scenario.PodUp)
	nodePort := s.MustKubectl(t, "-n", "ranges", "get", "service", "web", "-o", "jsonpath={.spec.ports[0].nodePort}")
	const others = `["203.0.113.0/24"]`
	for _, step := range []struct {
		ranges, policy string
		isServed       bool
	}{
		{`["` + hosts.Gateway + `/32"]`, "Cluster", true},
		{others, "Cluster", false},
		{`["` + hosts.Gateway + `/32"]`, "Local", true},
		{others, "Local", false},
		{"null", "Cluster", true},
	} {
		patch := fmt.Sprintf(`{"spec": {"loadBalancerSourceRanges": %s, "externalTrafficPolicy": %q}}`, step.ranges, step.policy)
		s.MustKubectl(t, "-n", "ranges", "patch", "service", "web", "-p", patch)
		for _, port := range []string{"9095", nodePort} {
			awaitPortServed(t, s.Address+":"+port, step.isServed)
		}
	}
}

// awaitPortServed waits until a client outside the cluster can connect to an address, or cannot.
func awaitPortServed(t *testing.T, address string, wanted bool) {
	t.Helper()
	hosts.Eventually(t, scenario.Soon, fmt.Sprintf("%s accepts the client: %t", address, wanted), func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		conn, err := scenario.Env.Lab.Dial(ctx, "tcp", address)
		if err == nil {
			_ = conn.Close()
		}
		if wanted {
			return err
		}
		if err == nil {
			return errors.New("it accepts the connection")
		}
		return nil
	})
}

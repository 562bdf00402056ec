package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// AwaitMetricsAPI waits until the discovery lists the Metrics API, or does not list it.
func (s *Server) AwaitMetricsAPI(t *testing.T, wanted bool) {
	t.Helper()
	hosts.Eventually(t, PodUp, fmt.Sprintf("the Metrics API exists: %v", wanted), func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "api-versions")
		if err == nil && strings.Contains(out, "metrics.k8s.io") != wanted {
			return fmt.Errorf("the versions are %s", strings.Join(strings.Fields(out), " "))
		}
		return err
	})
}

// AwaitPolicyTable waits until the nftables rules for network policies exist, or do not exist.
func (s *Server) AwaitPolicyTable(t *testing.T, wanted bool) {
	t.Helper()
	// A namespace with pods may have to be deleted first.
	hosts.Eventually(t, PodUp, fmt.Sprintf("rules for network policies exist: %v", wanted), func(ctx context.Context) error {
		out, err := s.Run(ctx, "nft", "list", "tables")
		if err == nil && strings.Contains(out, "kelp_policy") != wanted {
			return fmt.Errorf("the tables are %s", out)
		}
		return err
	})
}

// AwaitGateway waits until each node has a ready gateway pod.
func (s *Server) AwaitGateway(t *testing.T) {
	t.Helper()
	hosts.Eventually(t, Ready, "the gateway is ready", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", "kelp-gateway", "get", "daemonset", "gateway", "-o", "jsonpath={.status.desiredNumberScheduled} {.status.numberReady} {.status.updatedNumberScheduled}")
		if n := strings.Fields(out); err == nil && (len(n) != 3 || n[0] == "0" || n[0] != n[1] || n[0] != n[2]) {
			return fmt.Errorf("desired, ready and updated pods: %s", out)
		}
		return err
	})
}

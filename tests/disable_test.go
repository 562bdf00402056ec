//go:build e2e

package tests

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
)

// Objects of a disabled packaged component are deleted, and re-created when it is enabled.
func TestDisabledComponentsAreRemoved(t *testing.T) {
	needHosts(t, 1)
	s := ownServer(t, specNamed("disable"), "")
	s.start(t)
	s.awaitDeployments(t, "kube-system", 1, ready)
	s.apply(t, `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: any, namespace: default}, spec: {podSelector: {}}}`)
	s.awaitPolicyTable(t, true)
	s.write(t, "/etc/kelp/config.yaml", "components: {disable: [metrics-server, network-policy]}\n")
	s.stopKelp(t)
	s.start(t)
	s.awaitMetricsAPI(t, false)
	if out, err := s.Kubectl(t.Context(), "get", "--raw", "/apis/metrics.k8s.io/v1beta1/nodes"); err == nil {
		t.Errorf("the Metrics API is disabled and returned %s", out)
	}
	s.awaitDeployments(t, "kube-system", 1, ready) // CoreDNS keeps running
	s.awaitPolicyTable(t, false)

	s.write(t, "/etc/kelp/config.yaml", "")
	s.stopKelp(t)
	s.start(t)
	s.awaitMetricsAPI(t, true)
	s.awaitPolicyTable(t, true)
}

// awaitMetricsAPI waits until the discovery lists the Metrics API, or does not list it.
func (s *server) awaitMetricsAPI(t *testing.T, wanted bool) {
	t.Helper()
	hosts.Eventually(t, podUp, fmt.Sprintf("the Metrics API exists: %v", wanted), func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "api-versions")
		if err == nil && strings.Contains(out, "metrics.k8s.io") != wanted {
			return fmt.Errorf("the versions are %s", strings.Join(strings.Fields(out), " "))
		}
		return err
	})
}

// awaitPolicyTable waits until the nftables rules for network policies exist, or do not exist.
func (s *server) awaitPolicyTable(t *testing.T, wanted bool) {
	t.Helper()
	// A namespace with pods may have to be deleted first.
	hosts.Eventually(t, podUp, fmt.Sprintf("rules for network policies exist: %v", wanted), func(ctx context.Context) error {
		out, err := s.Run(ctx, "nft", "list", "tables")
		if err == nil && strings.Contains(out, "kelp_policy") != wanted {
			return fmt.Errorf("the tables are %s", out)
		}
		return err
	})
}

//go:build e2e

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// Objects of a disabled packaged component are deleted, and re-created when it is enabled.
func TestDisabledComponentsAreRemoved(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("disable"), "")
	s.MustStartKelp(t)
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	s.Apply(t, `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: any, namespace: default}, spec: {podSelector: {}}}`)
	s.AwaitPolicyTable(t, true)
	s.MustWriteFile(t, "/etc/kelp/config.yaml", "components: {disable: [metrics-server, network-policy]}\n")
	s.MustStopKelp(t)
	s.MustStartKelp(t)
	s.AwaitMetricsAPI(t, false)
	if out, err := s.Kubectl(t.Context(), "get", "--raw", "/apis/metrics.k8s.io/v1beta1/nodes"); err == nil {
		t.Errorf("the Metrics API is disabled and returned %s", out)
	}
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready) // CoreDNS keeps running
	s.AwaitPolicyTable(t, false)

	s.MustWriteFile(t, "/etc/kelp/config.yaml", "")
	s.MustStopKelp(t)
	s.MustStartKelp(t)
	s.AwaitMetricsAPI(t, true)
	s.AwaitPolicyTable(t, true)
}

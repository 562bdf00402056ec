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

const autoscaler = `
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: dns, namespace: kube-system}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: coredns}
  minReplicas: 1
  maxReplicas: 10
  metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 1000}}}]
`

func TestMetricsAPI(t *testing.T) {
	s := scenario.SharedServer(t)
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	for _, args := range []string{"top node --no-headers", "top pod -n kube-system --no-headers"} {
		hosts.Eventually(t, scenario.PodUp, "kubectl "+args, func(ctx context.Context) error {
			out, err := s.Kubectl(ctx, strings.Fields(args)...)
			if err != nil {
				return err
			}
			if fields := strings.Fields(out); len(fields) < 3 || !strings.HasSuffix(fields[1], "m") {
				return fmt.Errorf("it printed %q", out)
			}
			return nil
		})
	}
	for args, want := range map[string]string{
		"get --raw /apis/metrics.k8s.io/v1beta1":                       `"kind":"PodMetrics"`,
		"get nodes.metrics.k8s.io " + s.Name:                           s.Name,
		"explain pods.containers --api-version=metrics.k8s.io/v1beta1": "usage",
		"get clusterrole view -o yaml":                                 "metrics.k8s.io",
	} {
		if out := s.MustKubectl(t, strings.Fields(args)...); !strings.Contains(out, want) {
			t.Errorf("kubectl %s did not print %s:\n%s", args, want, out)
		}
	}

	s.Apply(t, autoscaler)
	defer s.MustKubectl(t, "-n", "kube-system", "delete", "hpa", "dns")
	hosts.Eventually(t, scenario.PodUp, "the HorizontalPodAutoscaler has metrics", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", "kube-system", "get", "hpa", "dns", "-o", "jsonpath={.status.conditions}")
		if err == nil && !strings.Contains(out, "ValidMetricFound") {
			err = fmt.Errorf("its conditions are %s", out)
		}
		return err
	})
}

// everyServerHasMetrics reads the metrics of all nodes from each server.
func (c *haCluster) everyServerHasMetrics(t *testing.T) {
	for name, s := range c.servers {
		hosts.Eventually(t, scenario.Joined, "kubectl top on server "+name, func(ctx context.Context) error {
			out, err := s.Kubectl(ctx, "top", "node", "--no-headers")
			if err != nil {
				return err
			}
			if n := len(strings.Split(strings.TrimSpace(out), "\n")); n != len(c.servers)+1 || strings.Contains(out, "<unknown>") {
				return fmt.Errorf("it printed %q", out)
			}
			return nil
		})
	}
}

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const dualStack = `
network:
  clusterCIDRs: [10.42.0.0/16, "fd42::/48"]
  serviceCIDRs: [10.43.0.0/16, "fd43::/112"]
`

// With CIDRs of both IP families, pods and Services have IPv4 and IPv6 addresses.
func TestDualStack(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("dual"), "")
	s.MustWriteFile(t, "/etc/kelp/config.yaml", dualStack+fmt.Sprintf("node: {ips: [%s, %q]}\n", s.Address, s.Address6))
	s.MustStartKelp(t)
	manifest := strings.Replace(fmt.Sprintf(scenario.AppManifest, "both", "LoadBalancer", 8088), "  type: LoadBalancer\n", "  type: LoadBalancer\n  ipFamilyPolicy: RequireDualStack\n", 1)
	s.Apply(t, manifest)
	pod := s.AwaitPod(t, "both", "app=web", scenario.PodUp)
	if len(pod.Status.PodIPs) != 2 {
		t.Fatalf("the pod has the addresses %v, want two", pod.Status.PodIPs)
	}
	for _, ip := range pod.Status.PodIPs {
		scenario.AwaitPage(t, scenario.Soon, s.Dial, "http://"+net.JoinHostPort(ip.IP, "8080")+"/")
	}
	clusterIPs := strings.Fields(s.MustKubectl(t, "-n", "both", "get", "service", "web", "-o", "jsonpath={.spec.clusterIPs[*]}"))
	if len(clusterIPs) != 2 {
		t.Fatalf("the Service has the cluster IPs %v, want two", clusterIPs)
	}
	for _, ip := range append(clusterIPs, s.Address, s.Address6) {
		scenario.AwaitPage(t, scenario.Soon, s.Dial, "http://"+net.JoinHostPort(ip, "8088")+"/")
	}
	for _, ip := range []string{s.Address, s.Address6} {
		scenario.AwaitPage(t, scenario.Soon, scenario.Env.Lab.Dial, "http://"+net.JoinHostPort(ip, "8088")+"/")
	}
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	hosts.Eventually(t, scenario.Soon, "DNS returns addresses of both families", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", "both", "exec", pod.Name, "--", "nslookup", "web.both.svc.cluster.local")
		for _, ip := range clusterIPs {
			if err == nil && !strings.Contains(out, ip) {
				return fmt.Errorf("no %s in %s", ip, out)
			}
		}
		return err
	})
	t.Run("isolation of pods on one node", func(t *testing.T) { checkPodIsolation(t, s) })
}

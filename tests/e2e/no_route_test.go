//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// On a host without a default route and name servers, kelp needs only the address of the node.
func TestHostWithoutDefaultRoute(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, hosts.Spec{Name: "noroute", NoRoute: true, IPv4Only: true}, "")
	s.MustWriteFile(t, "/etc/kelp/config.yaml", fmt.Sprintf("node: {ips: [%s]}\n", s.Address))
	s.MustStartKelp(t)
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	s.Apply(t, fmt.Sprintf(scenario.AppManifest, "shop", "LoadBalancer", 8088))
	s.AwaitDeployments(t, "shop", 1, scenario.PodUp)
	scenario.AwaitPage(t, scenario.Soon, scenario.Env.Lab.Dial, "http://"+s.Address+":8088/")
}

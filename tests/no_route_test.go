//go:build e2e

package tests

import (
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
)

// On a host without a default route and name servers, kelp needs only the address of the node.
func TestHostWithoutDefaultRoute(t *testing.T) {
	needHosts(t, 1)
	s := ownServer(t, hosts.Spec{Name: "noroute", NoRoute: true, IPv4Only: true}, "")
	s.write(t, "/etc/kelp/config.yaml", fmt.Sprintf("node: {ips: [%s]}\n", s.Address))
	s.start(t)
	s.awaitDeployments(t, "kube-system", 1, ready)
	s.apply(t, fmt.Sprintf(appManifest, "shop", "LoadBalancer", 8088))
	s.awaitDeployments(t, "shop", 1, podUp)
	awaitPage(t, soon, env.lab.Dial, "http://"+s.Address+":8088/")
}

//go:build e2e

package tests

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
)

// checkFirewalls starts firewalld on a server and ufw on its agent, with the rules of
// hardened-hosts.md. Pods on both nodes can then connect to each other.
func checkFirewalls(t *testing.T, s, agent *server) {
	network := placeholders{"10.0.0.0/24", strings.TrimSuffix(hosts.Gateway, "1") + "0/24"}
	s.installPackage(t, "firewalld")
	s.run(t, "systemctl daemon-reload; systemctl reload dbus; systemctl start firewalld")
	s.runBlock(t, "hardened-hosts.md", "firewalld", network)
	agent.installPackage(t, "ufw")
	agent.runBlock(t, "hardened-hosts.md", "ufw", network)
	agent.run(t, "ufw --force enable")

	// Firewalls accept established connections, so the agent must open new ones.
	agent.stopKelp(t)
	agent.start(t)
	checkConnectivity(t, s, s.namespace(t, "firewalls"), s, agent)
	s.run(t, "firewall-cmd --state")
	agent.run(t, "ufw status | grep -q 'Status: active'")
}

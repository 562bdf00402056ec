//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// checkFirewalls starts firewalld on a server and ufw on its agent, with the rules of
// secure.md. Pods on both nodes can then connect to each other.
func checkFirewalls(t *testing.T, s, agent *scenario.Server) {
	network := scenario.Placeholders{"10.0.0.0/24", strings.TrimSuffix(hosts.Gateway, "1") + "0/24"}
	s.InstallPackage(t, "firewalld")
	s.MustShell(t, "systemctl daemon-reload; systemctl reload dbus; systemctl start firewalld")
	s.RunBlock(t, "start.md", "firewalld", network)
	agent.InstallPackage(t, "ufw")
	agent.RunBlock(t, "start.md", "ufw", network)
	agent.MustShell(t, "ufw --force enable")

	// Firewalls accept established connections, so the agent must open new ones.
	agent.MustStopKelp(t)
	agent.MustStartKelp(t)
	scenario.CheckConnectivity(t, s, s.Namespace(t, "firewalls"), s, agent)
	s.MustShell(t, "firewall-cmd --state")
	agent.MustShell(t, "ufw status | grep -q 'Status: active'")
}

//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/cis"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// With default settings, a server and an agent pass exactly the controls of the CIS benchmark that
// docs/reference/cis.md lists as passed.
func TestCISBenchmark(t *testing.T) {
	scenario.NeedHosts(t, 2)
	const secret = "a-secret-that-both-were-given"
	s := scenario.OwnServer(t, scenario.SpecNamed("cis"), "token: "+secret+"\n")
	s.MustStartKelp(t)
	agent := scenario.OwnHost(t, scenario.SpecNamed("cis-agent"), "agent", scenario.AgentConfig(s, secret))
	agent.MustStartKelp(t)
	s.AwaitNode(t, agent.Name, scenario.Joined)
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)

	t.Run("server", func(t *testing.T) { checkControls(t, collectEvidence(t, s, s), false) })
	t.Run("agent", func(t *testing.T) { checkControls(t, collectEvidence(t, agent, s), false) })
	t.Run("firewalld and ufw", func(t *testing.T) { checkFirewalls(t, s, agent) })
}

// With the profile hardened on the first server, a server with etcd and an agent pass every
// control that applies. The agent learns the profile from the server.
func TestHardened(t *testing.T) {
	scenario.NeedHosts(t, 2)
	const secret = "a-secret-that-both-were-given"
	s := scenario.OwnServer(t, scenario.SpecNamed("hardened"), "datastore: {kind: etcd}\ntoken: "+secret+"\nprofile: hardened\n"+scenario.WithGateway)
	harden(t, s)
	s.MustStartKelp(t)
	agent := scenario.OwnHost(t, scenario.SpecNamed("hard-agent"), "agent", scenario.AgentConfig(s, secret))
	harden(t, agent)
	checkNoExec(t, agent)
	agent.MustStartKelp(t)
	s.AwaitNode(t, agent.Name, scenario.Joined)
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	s.AwaitGateway(t) // the profile restricts its pods
	t.Run("server", func(t *testing.T) { checkControls(t, collectEvidence(t, s, s), true) })
	t.Run("agent", func(t *testing.T) { checkControls(t, collectEvidence(t, agent, s), true) })

	if out := s.MustShell(t, "curl -sk https://127.0.0.1:6443/ping"); out != "pong" {
		t.Errorf("GET /ping returned %q", out)
	}
	if out := s.RunBlock(t, "secure.md", "profile", nil); !strings.Contains(out, "audit-log-path") {
		t.Errorf("kelp args does not list the arguments of the profile: %q", out)
	}
	s.RunBlock(t, "secure.md", "namespace", nil)
	if out := s.RunBlock(t, "secure.md", "exception", nil); out == "" {
		t.Error("kubectl does not list the namespace with an exception")
	}
	awaitHealthy(t, s)
}

// harden gives a host the umask, the kernel settings and the firewall of secure.md. CoreDNS,
// which does not run as root, must work with them, and so must connections between nodes.
func harden(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.MustWriteFile(t, "/etc/systemd/system/kelp.service.d/umask.conf", "[Service]\nUMask=0077\n")
	s.MustWriteFile(t, "/etc/sysctl.d/60-hardening.conf", scenario.Block(t, "reference/install.md", "sysctl"))
	network := scenario.Placeholders{"10.0.0.0/24", hosts.Gateway + "/24"}
	s.MustWriteFile(t, "/etc/nftables.conf", network.ReplaceIn(t, scenario.Block(t, "start.md", "nftables")))
	s.MustShell(t, "systemctl daemon-reload; sysctl -p /etc/sysctl.d/60-hardening.conf; nft -f /etc/nftables.conf")
}

// checkNoExec mounts the data directory with noexec. kelp check reports that, until the command of
// secure.md has removed the option.
func checkNoExec(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.MustShell(t, "mount -t tmpfs -o noexec tmpfs "+scenario.DataDir)
	defer s.MustShell(t, "umount "+scenario.DataDir)
	const check, problem = "kelp check 2>&1 || true", "mounted with noexec"
	if out := s.MustShell(t, check); !strings.Contains(out, problem) {
		t.Errorf("kelp check does not report noexec:\n%s", out)
	}
	s.RunBlock(t, "secure.md", "remount", scenario.Placeholders{"/var", scenario.DataDir})
	if out := s.MustShell(t, check); strings.Contains(out, problem) {
		t.Errorf("kelp check still reports noexec:\n%s", out)
	}
}

// collectEvidence reads the configuration of a host.
func collectEvidence(t *testing.T, s, server *scenario.Server) cis.Evidence {
	t.Helper()
	server.AwaitOutputWithin(t, scenario.Ready, "kelp status -o json >/dev/null && echo started", "started") // it fails until then
	e, err := cis.Collect(t.Context(), s, server, s.Name)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// checkControls runs all checks that apply to the host.
func checkControls(t *testing.T, e cis.Evidence, hardened bool) {
	t.Helper()
	checked := 0
	for _, section := range cis.Controls() {
		for _, c := range section.Controls {
			if c.Check == nil || !e.Server && !c.OnAgents() {
				continue
			}
			checked++
			err := c.Check(e)
			switch without := c.Verdict == cis.Hardened && !hardened; {
			case err != nil && !without:
				t.Errorf("%s %s (%s): %v", c.ID, c.Requirement, c.Verdict, err)
			case err == nil && without:
				t.Errorf("%s %s: it passes with default settings, but docs/reference/cis.md says that it needs the hardened profile", c.ID, c.Requirement)
			}
		}
	}
	if checked < 20 {
		t.Errorf("only %d controls were checked, want at least 20", checked)
	}
	t.Logf("%d controls were checked", checked)
}

//go:build e2e

package tests

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/cis"
	"github.com/kelp-project/kelp/tests/hosts"
)

// With default settings, a server and an agent pass exactly the controls of the CIS benchmark that
// docs/cis.md lists as passed.
func TestCISBenchmark(t *testing.T) {
	needHosts(t, 2)
	const secret = "a-secret-that-both-were-given"
	s := ownServer(t, specNamed("cis"), "token: "+secret+"\n")
	s.start(t)
	agent := ownHost(t, specNamed("cis-agent"), "agent", agentConfig(s, secret))
	agent.start(t)
	s.awaitNode(t, agent.Name, joined)
	s.awaitDeployments(t, "kube-system", 1, ready)

	t.Run("server", func(t *testing.T) { checkControls(t, collectEvidence(t, s, s), false) })
	t.Run("agent", func(t *testing.T) { checkControls(t, collectEvidence(t, agent, s), false) })
	t.Run("firewalld and ufw", func(t *testing.T) { checkFirewalls(t, s, agent) })
}

// With the profile hardened on the first server, a server with etcd and an agent pass every
// control that applies. The agent learns the profile from the server.
func TestHardened(t *testing.T) {
	needHosts(t, 2)
	const secret = "a-secret-that-both-were-given"
	s := ownServer(t, specNamed("hardened"), "datastore: {kind: etcd}\ntoken: "+secret+"\nprofile: hardened\n"+withGateway)
	s.harden(t)
	s.start(t)
	agent := ownHost(t, specNamed("hard-agent"), "agent", agentConfig(s, secret))
	agent.harden(t)
	agent.checkNoExec(t)
	agent.start(t)
	s.awaitNode(t, agent.Name, joined)
	s.awaitDeployments(t, "kube-system", 1, ready)
	s.awaitGateway(t) // the profile restricts its pods
	t.Run("server", func(t *testing.T) { checkControls(t, collectEvidence(t, s, s), true) })
	t.Run("agent", func(t *testing.T) { checkControls(t, collectEvidence(t, agent, s), true) })

	if out := s.run(t, "curl -sk https://127.0.0.1:6443/ping"); out != "pong" {
		t.Errorf("GET /ping returned %q", out)
	}
	if out := s.runBlock(t, "security.md", "profile", nil); !strings.Contains(out, "audit-log-path") {
		t.Errorf("kelp args does not list the arguments of the profile: %q", out)
	}
	s.runBlock(t, "security.md", "namespace", nil)
	if out := s.runBlock(t, "security.md", "exception", nil); out == "" {
		t.Error("kubectl does not list the namespace with an exception")
	}
	s.awaitHealthy(t)
}

// harden gives a host the umask, the kernel settings and the firewall of hardened-hosts.md. CoreDNS,
// which does not run as root, must work with them, and so must connections between nodes.
func (s *server) harden(t *testing.T) {
	t.Helper()
	s.write(t, "/etc/systemd/system/kelp.service.d/umask.conf", "[Service]\nUMask=0077\n")
	s.write(t, "/etc/sysctl.d/60-hardening.conf", block(t, "hardened-hosts.md", "sysctl"))
	network := placeholders{"10.0.0.0/24", hosts.Gateway + "/24"}
	s.write(t, "/etc/nftables.conf", network.replaceIn(t, block(t, "hardened-hosts.md", "nftables")))
	s.run(t, "systemctl daemon-reload; sysctl -p /etc/sysctl.d/60-hardening.conf; nft -f /etc/nftables.conf")
}

// checkNoExec mounts the data directory with noexec. kelp check reports that, until the command of
// hardened-hosts.md has removed the option.
func (s *server) checkNoExec(t *testing.T) {
	t.Helper()
	s.run(t, "mount -t tmpfs -o noexec tmpfs "+dataDir)
	defer s.run(t, "umount "+dataDir)
	const check, problem = "kelp check 2>&1 || true", "mounted with noexec"
	if out := s.run(t, check); !strings.Contains(out, problem) {
		t.Errorf("kelp check does not report noexec:\n%s", out)
	}
	s.runBlock(t, "hardened-hosts.md", "remount", placeholders{"/var", dataDir})
	if out := s.run(t, check); strings.Contains(out, problem) {
		t.Errorf("kelp check still reports noexec:\n%s", out)
	}
}

// collectEvidence reads the configuration of a host.
func collectEvidence(t *testing.T, s, server *server) cis.Evidence {
	t.Helper()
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
				t.Errorf("%s %s: it passes with default settings, but docs/cis.md says that it needs the hardened profile", c.ID, c.Requirement)
			}
		}
	}
	if checked < 20 {
		t.Errorf("only %d controls were checked, want at least 20", checked)
	}
	t.Logf("%d controls were checked", checked)
}

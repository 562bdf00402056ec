//go:build e2e

package e2e

import (
	"regexp"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// Behind ufw or firewalld, a node is not ready. It names the firewall, and prints a command that works.
func TestBlockedPaths(t *testing.T) {
	scenario.NeedHosts(t, 2)
	const ready = "kelp status --wait --timeout=5m"
	s := scenario.OwnServer(t, scenario.SpecNamed("paths"), "gateway: {}\n")
	s.InstallPackage(t, "ufw")
	s.MustShell(t, "ufw allow 6443/tcp; ufw deny 5432; ufw --force enable")
	s.MustStartKelp(t)
	s.MustShell(t, ready)

	agent := scenario.OwnHost(t, scenario.SpecNamed("paths-agent"), "agent", scenario.AgentConfig(s, s.AgentToken(t)))
	agent.InstallPackage(t, "firewalld")
	agent.MustShell(t, "systemctl daemon-reload; systemctl reload dbus; systemctl start firewalld")
	agent.MustStartKelp(t) // for systemd, it is ready
	openPaths(t, s, "(ufw)")
	openPaths(t, agent, "(firewalld)")
	s.MustShell(t, ready)
	agent.MustShell(t, ready)
	agent.AwaitDiagnosis(t, scenario.Soon, "good", "pods reach the API, DNS, the gateway, pods of node paths")

	s.MustShell(t, "ufw prepend deny from 10.42.0.0/15")
	openPaths(t, s, "ufw-user-input")
	s.MustShell(t, ready)

	s.MustKubectl(t, "create", "service", "loadbalancer", "db", "--tcp=5432")
	for _, h := range []*scenario.Server{s, agent} {
		h.AwaitOutput(t, "kelp doctor | grep -c ' 5432/tcp: Service default/db'", "1")
	}

	for _, namespace := range []string{"kube-system", "kelp-gateway"} {
		s.Apply(t, "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: deny, namespace: "+namespace+"}\nspec: {podSelector: {}}")
	}
	agent.AwaitOutput(t, ready+" >/dev/null; kelp status --components | grep -o 'pods reach .*'", "pods reach the API, pods of node paths")
	agent.MustStopKelp(t)
	s.MustShell(t, ready)
}

// openPaths waits until the doctor names a cause, and runs the command that kelp status prints.
func openPaths(t *testing.T, h *scenario.Server, cause string) {
	t.Helper()
	h.AwaitDiagnosis(t, scenario.Ready, "problem", "the pod network of this node is blocked", cause)
	out, status := h.Kelp(t, "status", "--wait", "--timeout=1s")
	command := regexp.MustCompile(`path-blocked .*\n *→ (.*)`).FindStringSubmatch(out)
	if status != 3 || command == nil || !strings.Contains(out, "is not ready") {
		t.Fatalf("kelp status exits with %d and prints:\n%s", status, out)
	}
	t.Log(command[0])
	h.MustShell(t, command[1])
}

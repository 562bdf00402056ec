//go:build e2e

package e2e

import (
	"os"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// The first steps of the manual install a server and an agent with only the files of a clone.
func TestInstallFromClone(t *testing.T) {
	scenario.NeedHosts(t, 2)
	server := bootWithInstaller(t, "clone-1", "/root/bin/kelp")
	agent := bootWithInstaller(t, "clone-2", "/root/kelp")

	expectIn(t, server.RunBlock(t, "start.md", "clone-server", nil), "1 server, 0 agents")
	token := server.RunBlock(t, "start.md", "quick-token", nil)
	agent.RunBlock(t, "start.md", "clone-agent", scenario.Placeholders{"10.0.0.1", server.Address, "KELP_TOKEN=…", "KELP_TOKEN=" + token})
	server.AwaitNode(t, agent.Name, scenario.Soon)
}

// bootWithInstaller boots a host with /root/install.sh, and with the binary at a path.
func bootWithInstaller(t *testing.T, name, binary string) *scenario.Server {
	t.Helper()
	h, err := scenario.Env.Lab.Boot(t.Context(), hosts.Spec{Name: name, Bind: map[string]string{binary: scenario.Env.Binary}})
	if err != nil {
		t.Fatal(err)
	}
	s := &scenario.Server{Host: h}
	s.StopAfter(t)
	script, err := os.ReadFile("../../install.sh")
	if err != nil {
		t.Fatal(err)
	}
	s.MustWriteFile(t, "/root/install.sh", string(script))
	return s
}

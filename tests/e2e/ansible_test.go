//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// The playbook installs a server and an agent, and does not replace a lost server with a new cluster.
func TestAnsible(t *testing.T) {
	scenario.NeedHosts(t, 2)
	server := scenario.BareHost(t, "play-server")
	agent := scenario.BareHost(t, "play-agent")
	dir := installWithAnsible(t, []*scenario.Server{server}, agent)
	agent.AwaitOutput(t, "stat -fc %T "+scenario.DataDir+"/storage", "btrfs")
	server.AwaitOutput(t, "kelp kubectl get nodes -l disk=ssd -o name", "node/play-agent")
	server.MustShell(t, "kelp-uninstall.sh")
	if out, err := runPlaybook(t, dir); err == nil || !strings.Contains(out, "but the first server is not") {
		t.Errorf("the playbook did not stop: %v\n%s", err, out)
	}
	server.MustShell(t, "test ! -e /usr/local/bin/kelp")
}

func TestAnsibleWithThreeServers(t *testing.T) {
	scenario.NeedThreeServers(t)
	servers := []*scenario.Server{scenario.BareHost(t, "play-1"), scenario.BareHost(t, "play-2"), scenario.BareHost(t, "play-3")}
	installWithAnsible(t, servers, scenario.BareHost(t, "play-4"))
}

// installWithAnsible runs the playbook twice, and returns its directory.
func installWithAnsible(t *testing.T, servers []*scenario.Server, agents ...*scenario.Server) string {
	t.Helper()
	dir := writePlaybook(t, servers, agents)
	out, err := runPlaybook(t, dir)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	first := servers[0]
	for _, token := range []string{first.ServerToken(t), first.AgentToken(t)} {
		if strings.Contains(out, token) {
			t.Error("a token is in the output, or on a command line")
		}
	}
	first.AwaitOutput(t, "kelp kubectl get nodes -l node-role.kubernetes.io/control-plane -o name | wc -l", fmt.Sprint(len(servers)))
	const process = "systemctl show --property=InvocationID kelp kelp-agent"
	before := map[*scenario.Server]string{}
	for _, s := range slices.Concat(servers, agents) {
		first.AwaitNode(t, s.Name, scenario.Soon)
		before[s] = s.MustShell(t, process)
	}
	out, err = runPlaybook(t, dir)
	if err != nil || strings.Count(out, " changed=0 ") != len(before) {
		t.Errorf("the second run failed or changed something: %v\n%s", err, out)
	}
	for s, id := range before {
		if s.MustShell(t, process) != id {
			t.Errorf("the second run restarted kelp on %s", s.Name)
		}
	}
	return dir
}

// sshToLab stands in for ssh, whose last arguments are the address and the command.
const sshToLab = `#!/bin/sh
shift $(($# - 2))
exec "$(dirname "$0")/$1" sh -c "$2"
`

// writePlaybook returns a directory with the example, its files and an inventory.
func writePlaybook(t *testing.T, servers, agents []*scenario.Server) string {
	t.Helper()
	dir := t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	group := func(name string, members []*scenario.Server) string {
		text := name + ":\n  hosts:\n"
		for _, s := range members {
			text += fmt.Sprintf("    %s: {ansible_host: %s}\n", s.Name, s.Address)
			must(os.Symlink(filepath.Join(scenario.Env.Lab.Executables(), s.Name), filepath.Join(dir, s.Address)))
		}
		return text
	}
	must(os.Mkdir(filepath.Join(dir, "files"), 0o700))
	must(os.Symlink(scenario.Env.Binary, filepath.Join(dir, "files/kelp")))
	for name, text := range map[string]string{
		"kelp.yaml":        textOf(t, "../../examples/ansible/kelp.yaml"),
		"files/install.sh": textOf(t, "../../install.sh"),
		// The agents come first, to show that the playbook sets the order.
		"inventory.yaml": group("agents", agents) + "  vars: {kelp_flags: [--node-label=disk=ssd], kelp_volume_setup: [--size=300Mi]}\n" + group("servers", servers),
		"ssh":            sshToLab,
	} {
		must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	must(os.Chmod(filepath.Join(dir, "ssh"), 0o700))
	return dir
}

// runPlaybook runs the command of the page. The output has all command lines.
func runPlaybook(t *testing.T, dir string) (string, error) {
	t.Helper()
	command := strings.TrimSpace(scenario.Block(t, "reference/install.md", "ansible"))
	cmd := exec.CommandContext(t.Context(), "sh", "-c", "exec "+command+" -vvv --user root --skip-tags packages") // the hosts reach no mirror
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8", "HOME="+dir, "ANSIBLE_SSH_EXECUTABLE="+filepath.Join(dir, "ssh"),
		"ANSIBLE_SSH_TRANSFER_METHOD=piped", "ANSIBLE_PIPELINING=true", "ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func textOf(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

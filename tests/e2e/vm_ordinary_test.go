//go:build vm

package e2e

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/plan"
	"github.com/kelp-project/kelp/tests/internal/scenario"
	"github.com/kelp-project/kelp/tests/internal/vm"
)

// strictFirewall is what Docker and a firewall do to a machine: bridged packets pass its rules, which
// forward nothing and accept only the shell of the test.
const strictFirewall = `modprobe br_netfilter
nft -f - <<'END'
table inet firewall {
	chain input { type filter hook input priority 0; policy drop; iif lo accept; ct state established accept; tcp dport 23 accept; }
	chain forward { type filter hook forward priority 0; policy drop; }
}
END`

// Most machines are unlike the one that runs the tests: they have cgroup v2, modules, udev, AppArmor,
// systemd-resolved and a user with sudo. The commands of the README work on such a machine. So do test
// hosts, beside the cluster of make run and behind a firewall. KELP_VM_SCENARIOS selects other
// scenarios for them.
func TestOrdinaryMachine(t *testing.T) {
	needMachine(t)
	m := bootMachine(t, vm.Spec{Arch: "amd64", Memory: 6144, Files: builtCheckout(t)})
	m.check("stat -fc %T /sys/fs/cgroup; systemctl is-active systemd-udevd apparmor systemd-resolved", "cgroup2fs\nactive\nactive\nactive")
	m.run(`cp -r /mnt/checkout /home/user/kelp; chown -R user: /home/user/kelp
mkdir /home/user/kelp/bin; touch /home/user/kelp/bin/kelp; mount --bind /mnt/files/kelp /home/user/kelp/bin/kelp`)
	m.followReadme()
	m.run(strictFirewall)
	m.runScenarios(cmp.Or(os.Getenv("KELP_VM_SCENARIOS"), "^TestCgroupDriverOfTheMachine$"))
	m.check("nft delete table inet firewall; curl --silent http://10.0.2.15", "<h1>Hello from kelp</h1>")
}

// builtCheckout returns a directory with the source and all that the scenarios would build, because
// compiling would take a day in the emulator.
func builtCheckout(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	files := scenario.Files(filepath.Join(dir, "files"))
	outside(t, "sh", "-euc", `mkdir "$0/files" "$0/checkout"
git ls-files -z --cached --others --exclude-standard -- ':!pkg' | xargs --null cp --parents --target-directory="$0/checkout"`, dir)
	for _, build := range []func(context.Context) (string, error){files.Binary, files.NextBinary, files.WebArchive} {
		if _, err := build(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	tags := "netgo,osusergo,sqlite_omit_load_extension,grpcnotrace,kustomize_disable_go_plugin_support,e2e"
	outside(t, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-tags="+tags, "-o", filepath.Join(dir, "e2e.test"), "./tests/e2e")
	return dir
}

// login runs a script in the checkout, in a new session of the user.
func (m *machine) login(script string) string {
	m.t.Helper()
	return m.run("cat >/tmp/login <<'END-OF-LOGIN'\nset -e\ncd kelp\n" + script + "\nEND-OF-LOGIN\nsu --login user /tmp/login")
}

func (m *machine) followReadme() {
	if cgroup := m.login("sudo cat /proc/self/cgroup"); !strings.Contains(cgroup, "/user.slice/user-1000.slice/session-") {
		m.t.Fatalf("the login is no session of systemd: %s", cgroup)
	}
	m.passed(m.login("sudo scripts/run"))
	out := m.login("sudo scripts/demo")
	if !strings.Contains(out, "<h1>Hello from kelp</h1>") {
		m.t.Errorf("scripts/demo did not print the page:\n%s", out)
	}
	m.passed(out)
	out = m.login("sudo bash -e <<'END'\n" + scenario.Block(m.t, "../README.md", "tour") + "\nEND")
	if !strings.Contains(out, "server-ca") {
		m.t.Errorf("the tour printed no list of certificates:\n%s", out)
	}
	m.passed(out)
	// All sessions have ended.
	m.awaitExample("https", 443)
	m.check("systemctl list-units --no-legend 'cri-containerd-*.scope' | wc -l", "6") // three pods, each with a sandbox
}

func (m *machine) runScenarios(pattern string) {
	m.login("sudo scripts/check-hosts")
	const log = "/root/scenarios.log"
	m.run("systemd-run --quiet --unit=scenarios --remain-after-exit --working-directory=/home/user/kelp/tests/e2e" +
		" --property=StandardOutput=file:" + log + " --setenv=" + plan.FilesVariable + "=/mnt/files --setenv=" + hosts.SlownessVariable + "=4" +
		" /mnt/e2e.test -test.v -test.run='" + pattern + "'")
	// It takes longer than one step may, so the limit is that of the test.
	for range time.Tick(30 * time.Second) {
		if m.run("systemctl show --value --property=SubState scenarios") != "running" {
			break
		}
	}
	out := m.run("cat " + log)
	m.passed(out)
	if !strings.Contains(out, "--- PASS") || !strings.HasSuffix(out, "\nPASS") {
		m.t.Error("the scenarios have failed on the machine")
	}
}

//go:build vm

package e2e

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/plan"
	"github.com/kelp-project/kelp/tests/internal/vm"
)

// vmLimit limits each step. It suits an emulator that shares its processor with other tests.
const vmLimit = 75 * time.Minute

// needMachine must be the first call of a test with a virtual machine. The emulator keeps one
// processor busy, as two hosts do.
func needMachine(t *testing.T) {
	t.Helper()
	plan.Declare(t, plan.Needs{Hosts: 2, Limit: 3 * time.Hour})
}

// machine is the virtual machine of a test.
type machine struct {
	*vm.Machine
	t       *testing.T
	started time.Time
	dir     string // for the kubeconfig and the cache of kubectl
}

// outside runs a command in the checkout, and returns its output.
func outside(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir, cmd.Stderr = "../..", t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func kelpBinary(t *testing.T) string {
	t.Helper()
	binary, err := hosts.Binary()
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// installFiles returns a directory with the files for an installation without internet access.
func installFiles(t *testing.T, binary string) string {
	t.Helper()
	dir := t.TempDir()
	outside(t, "sh", "-euc", `cp install.sh "$0"; cp "$1" "$0/kelp"; sha256sum "$1" >"$0/kelp.sha256"`, dir, binary)
	return dir
}

// bootMachine returns when a machine has booted. With KELP_VM_KEEP=1, the machine of a failed test
// runs until someone turns it off.
func bootMachine(t *testing.T, spec vm.Spec) *machine {
	t.Helper()
	if spec.System == "" {
		spec.System = outside(t, "scripts/vmdisk", spec.Arch)
	}
	spec.Temp = t.TempDir()
	spec.Ports, spec.Console = []int{80, 443, 6443, 8080}, t.Output()
	running, err := vm.Start(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(running.Stop)
	m := &machine{Machine: running, t: t, started: time.Now(), dir: t.TempDir()}
	t.Cleanup(m.dumpOnFailure)
	t.Log("forwarded ports:", m.Addresses)
	m.awaitBoot("")
	return m
}

func (m *machine) dumpOnFailure() {
	if !m.t.Failed() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	m.t.Log(m.Shell(ctx, "journalctl --no-pager --lines=150; kelp status || true"))
	if os.Getenv("KELP_VM_KEEP") != "" {
		_, _ = m.Shell(context.Background(), "tail -f /dev/null")
	}
}

// passed logs a step with the time since the start.
func (m *machine) passed(step string) {
	m.t.Helper()
	m.t.Logf("%6s %s", time.Since(m.started).Round(time.Second), step)
}

// run runs a script on the machine, and returns its output.
func (m *machine) run(script string) string {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), vmLimit)
	defer cancel()
	out, err := m.Shell(ctx, script)
	if err != nil {
		m.t.Fatal(err)
	}
	return out
}

// check compares the output of a script.
func (m *machine) check(script, want string) {
	m.t.Helper()
	if got := m.run(script); got != want {
		m.t.Errorf("%s: got %q, want %q", script, got, want)
	}
}

// await calls try until it returns nil. Attempts are rare, because they take processor time from the
// machine, and limited, because a machine that boots drops connections.
func (m *machine) await(what string, try func(context.Context) error) {
	m.t.Helper()
	deadline := time.Now().Add(vmLimit)
	for range time.Tick(5 * time.Second) {
		ctx, cancel := context.WithTimeout(m.t.Context(), 2*time.Minute)
		err := try(ctx)
		cancel()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			m.t.Fatalf("%s: %v", what, err)
		}
	}
}

const bootID = "cat /proc/sys/kernel/random/boot_id"

// awaitBoot waits for a boot with another ID.
func (m *machine) awaitBoot(previous string) {
	m.t.Helper()
	m.await("boot", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
		defer cancel()
		id, err := m.Shell(ctx, bootID)
		if err == nil && id == previous {
			return errors.New("the machine has not shut down")
		}
		return err
	})
	m.passed("booted")
}

// rebootWith runs a command that ends the connection, and waits for the next boot.
func (m *machine) rebootWith(command string) {
	m.t.Helper()
	m.awaitBoot(m.run(bootID + "; (sleep 0.2; " + command + ") >/dev/console 2>&1 &"))
}

// install runs install.sh with the default settings.
func (m *machine) install() {
	m.t.Helper()
	m.passed(m.run("INSTALL_KELP_BIN=/mnt/kelp INSTALL_KELP_TIMEOUT=900 sh /mnt/install.sh"))
	m.useKubeconfig(m.run("cat /etc/kelp/kubeconfig.yaml"))
}

// addWebImage adds the archive of the test application to a directory.
func addWebImage(t *testing.T, dir string) {
	t.Helper()
	image, err := hosts.WebImage(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := hosts.WriteArchive(filepath.Join(dir, "web.tar"), "example.test/web:1", image); err != nil {
		t.Fatal(err)
	}
}

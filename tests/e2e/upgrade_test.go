//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// outcome is the output of kelp upgrade -o json.
type outcome struct {
	From, To, Reason, Snapshot string
	Succeeded                  bool
}

// A server is upgraded, and rolled back if the new version does not become ready. Pods keep
// running.
func TestUpgrade(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.BootUpgradable(t, "upgrade", "server", "")
	s.Apply(t, fmt.Sprintf(scenario.PinnedPod, s.Name, "default"))
	pod := s.AwaitPodNamed(t, "default", "on-"+s.Name, scenario.PodUp)
	now := s.Version(t)
	check := func(t *testing.T, want string) {
		t.Helper()
		if got := s.Version(t); got != want {
			t.Errorf("kelp %s is running, want %s", got, want)
		}
		after := s.AwaitPodNamed(t, "default", pod.Name, scenario.Soon)
		if scenario.PodIdentity(pod) != scenario.PodIdentity(after) {
			t.Errorf("the pod was restarted: it was %s and is %s", scenario.PodIdentity(pod), scenario.PodIdentity(after))
		}
	}
	t.Run("rejected upgrades", func(t *testing.T) { checkRejectedUpgrades(t, s); check(t, now) })
	t.Run("version that is never ready", func(t *testing.T) { checkVersionNeverReady(t, s); check(t, now) })
	t.Run("version that exits", func(t *testing.T) { checkVersionExits(t, s); check(t, now) })
	t.Run("power loss", func(t *testing.T) {
		checkPowerLoss(t, s, now)
		before := scenario.PodIdentity(pod)
		hosts.Eventually(t, scenario.PodUp, "the pod has restarted after the boot", func(context.Context) error {
			if pod = s.AwaitPodNamed(t, "default", pod.Name, scenario.PodUp); scenario.PodIdentity(pod) == before {
				return errors.New("the API server shows the old state")
			}
			return nil
		})
	})
	t.Run("upgrade", func(t *testing.T) { checkUpgrade(t, s, now); check(t, scenario.NextVersion) })
	t.Run("rollback", func(t *testing.T) { checkRollback(t, s, now); check(t, now) })
	t.Run("install.sh", func(t *testing.T) { checkInstallScript(t, s, check, now) })
	t.Run("other minor releases", func(t *testing.T) { checkOtherMinorReleases(t, s.Server) })
}

// checkRejectedUpgrades tries upgrades that must change no files, restart nothing and leave no
// snapshot.
func checkRejectedUpgrades(t *testing.T, s scenario.Upgradable) {
	state := func() string {
		return s.MustShell(t, "systemctl show -p MainPID kelp; stat -c '%n %i %s' /usr/local/bin/*; find "+scenario.DataDir+"/server/snapshots "+scenario.DataDir+"/upgrade -type f ! -name lock 2>/dev/null || true")
	}
	s.MustShell(t, `mkdir /root/bad; cd /root/bad
echo text >text
cp /bin/true foreign; printf '\026\000' | dd of=foreign bs=1 seek=18 conv=notrunc status=none
cp /bin/true damaged; echo 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef >damaged.sha256
cp /bin/true tool`)
	before := state()
	for _, c := range []struct {
		want string
		args []string
	}{
		{"no such file", []string{"/root/none"}},
		{"takes one file or URL", nil},
		{"takes no file", []string{"--rollback", "/opt/kelp/next"}},
		{"no previous version to roll back to", []string{"--rollback"}},
		{"is not a Linux executable", []string{"/root/bad/text"}},
		{"is built for", []string{"/root/bad/foreign"}},
		{"want 0123456789abcdef", []string{"/root/bad/damaged"}},
		{"is not kelp", []string{"/root/bad/tool"}},
		{"upgrade to v1.38 first", []string{s.BuildFakeKelp(t, "v1.39.0", "v1.39.0")}},
		{"older than the", []string{s.BuildFakeKelp(t, "v1.36.0", "v1.36.0")}},
		{"cannot start on this machine: it has no such setting", []string{s.BuildFakeKelp(t, "v1.37.93", "v1.37.93", "rehearsal=it has no such setting")}},
	} {
		if r, _ := s.Upgrade(t, c.args...); r.Code == 0 || !strings.Contains(r.Stderr, c.want) {
			t.Errorf("kelp upgrade %s: %+v, want the error %q", strings.Join(c.args, " "), r, c.want)
		}
	}
	if r, _ := s.Upgrade(t, "/opt/kelp/now"); r.Code != 0 || !strings.Contains(r.Stdout, "is already running: nothing to do") {
		t.Errorf("upgrade to the running version: %+v", r)
	}
	if after := state(); after != before {
		t.Errorf("rejected upgrades changed the host:\n%s\nbefore:\n%s", after, before)
	}
}

// checkVersionNeverReady upgrades to a version that hangs, and to one that is not ready in time and
// rolls itself back.
func checkVersionNeverReady(t *testing.T, s scenario.Upgradable) {
	hangs := s.BuildFakeKelp(t, "v1.37.94", "v1.37.94", "hangs=/root/hung-4")
	for _, c := range []struct{ path, timeout, want string }{
		{hangs, "3s", "upgrade to kelp v1.37.94 failed: not ready after 3s"},
		{"/opt/kelp/next", "500ms", scenario.NextVersion + " failed: not ready after 500ms"},
	} {
		r, took := s.Upgrade(t, "--timeout="+c.timeout, c.path)
		if r.Code != 1 || !strings.Contains(r.Stderr, c.want) || !strings.Contains(r.Stderr, "rolled back to kelp") {
			t.Errorf("upgrade to %s: %+v, want the error %q", c.path, r, c.want)
		}
		t.Logf("%s: rolled back after %s", c.path, took.Round(time.Millisecond))
	}
	awaitFailedUpgrade(t, s.Server, scenario.NextVersion)
}

// awaitFailedUpgrade waits until kelp status shows that the upgrade to a version failed.
func awaitFailedUpgrade(t *testing.T, s *scenario.Server, version string) {
	t.Helper()
	hosts.Eventually(t, scenario.Ready, "kelp status shows the failed upgrade to "+version, func(ctx context.Context) error {
		out, err := s.Run(ctx, "kelp", "status")
		if err == nil && !strings.Contains(out, "upgrade: to "+version+" FAILED") {
			err = errors.New(out)
		}
		return err
	})
}

// checkVersionExits upgrades to a version that exits at each start.
func checkVersionExits(t *testing.T, s scenario.Upgradable) {
	r, took := s.Upgrade(t, "-o", "json", s.BuildFakeKelp(t, "v1.37.95", "v1.37.95"))
	var o outcome
	if err := json.Unmarshal([]byte(r.Stdout), &o); err != nil || r.Code != 1 || o.Succeeded || o.To != "v1.37.95" || !strings.Contains(o.Reason, "not ready after 3 starts") {
		t.Errorf("upgrade to a version that exits: %+v, %v", r, err)
	}
	if !strings.Contains(r.Stderr, "the fake kelp was started") {
		t.Errorf("the error does not contain the log of the new version: %s", r.Stderr)
	}
	t.Logf("rolled back after %s", took.Round(time.Millisecond))
}

// checkPowerLoss cuts the power of the host while a new version hangs.
func checkPowerLoss(t *testing.T, s scenario.Upgradable, now string) {
	const marker = "/root/hung-6"
	hangs := s.BuildFakeKelp(t, "v1.37.96", "v1.37.96", "hangs="+marker)
	s.MustShell(t, "systemd-run --quiet --unit=upgrade --setenv=HOME=/root /usr/local/bin/kelp upgrade --timeout=10m "+hangs)
	hosts.Eventually(t, scenario.Ready, "the new version has started", func(ctx context.Context) error {
		_, err := s.Run(ctx, "test", "-e", marker)
		return err
	})
	if err := s.PowerCycle(t.Context()); err != nil {
		t.Fatal(err)
	}
	awaitFailedUpgrade(t, s.Server, "v1.37.96")
	if got := s.Version(t); got != now {
		t.Errorf("kelp %s is running, want %s", got, now)
	}
	if out := s.MustShell(t, "ls /usr/local/bin"); strings.Contains(out, "next") {
		t.Errorf("the new version was not deleted: %s", out)
	}
}

// checkUpgrade upgrades to the next version from a web server.
func checkUpgrade(t *testing.T, s scenario.Upgradable, now string) {
	s.SetServiceOptions(t, "")
	next, err := scenario.BuildNextVersion()
	if err != nil {
		t.Fatal(err)
	}
	url, sum := scenario.ServeProgram(t, next)
	if r, _ := s.Upgrade(t, url); r.Code == 0 || !strings.Contains(r.Stderr, "checksums from plain HTTP are not trusted") {
		t.Errorf("upgrade over HTTP without a checksum: %+v, want an error", r)
	}
	r, took := s.Upgrade(t, "--sha256="+sum, url)
	if r.Code != 0 || !strings.Contains(r.Stdout, "kelp "+scenario.NextVersion+" is running and ready") {
		t.Fatalf("kelp upgrade: %+v", r)
	}
	t.Logf("upgraded in %s:\n%s", took.Round(time.Millisecond), r.Stdout)
	list, err := s.Snapshots(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if last := list[len(list)-1]; last.Reason != "before-upgrade" || !last.Pinned || last.Problem != "" {
		t.Errorf("the last snapshot is %+v", last)
	}
	if out := s.MustShell(t, "kelp --version | head -n 1; kelp.previous --version | head -n 1; kelp status | grep ^upgrade:"); !strings.HasPrefix(out, "kelp "+scenario.NextVersion+"\nkelp "+now+"\nupgrade: from "+now) {
		t.Errorf("versions and status after the upgrade: %s", out)
	}
	if r, _ := s.Upgrade(t, "--sha256="+sum, url); r.Code != 0 || !strings.Contains(r.Stdout, "nothing to do") {
		t.Errorf("a second upgrade: %+v", r)
	}
}

// checkRollback returns to the previous version, with a kelp that is not a service. It replaces its
// program in the same process.
func checkRollback(t *testing.T, s scenario.Upgradable, now string) {
	s.MustStopKelp(t)
	pid := "pgrep -xo -f 'kelp server'"
	s.MustShell(t, "setsid -f kelp server >/root/kelp.log 2>&1; until test -S /run/kelp/kelp.sock; do sleep 0.1; done")
	s.Version(t)
	before := s.MustShell(t, pid)
	r, took := s.Upgrade(t, "--rollback")
	if r.Code != 0 || !strings.Contains(r.Stdout, now+" is running and ready") {
		t.Errorf("kelp upgrade --rollback after %s: %+v\n%s", took, r, s.MustShell(t, "tail -n 30 /root/kelp.log"))
	}
	if after := s.MustShell(t, pid); after != before {
		t.Errorf("the process was %s and is %s", before, after)
	}
	s.MustShell(t, "kill "+before+"; while kill -0 "+before+" 2>/dev/null; do sleep 0.1; done")
	s.MustStartKelp(t)
}

// checkInstallScript upgrades a running kelp with install.sh.
func checkInstallScript(t *testing.T, s scenario.Upgradable, check func(*testing.T, string), now string) {
	script, err := os.ReadFile("../../install.sh")
	if err != nil {
		t.Fatal(err)
	}
	s.MustWriteFile(t, "/root/install.sh", string(script))
	unit := s.MustShell(t, "cat /etc/systemd/system/kelp.service")
	r, err := s.Exec(t.Context(), "", "sh", "-c", "INSTALL_KELP_TIMEOUT=1 INSTALL_KELP_BIN=/opt/kelp/next sh /root/install.sh")
	if err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "failed: not ready after 1s") || !strings.Contains(r.Stderr, "nothing was changed") {
		t.Errorf("install a version that is not ready in time: %+v, %v; want an error", r, err)
	}
	if after := s.MustShell(t, "cat /etc/systemd/system/kelp.service; ls -A /usr/local/bin | grep new || true"); after != unit {
		t.Errorf("the failed installation changed files: %s", after)
	}
	check(t, now)
	// systemd learns later than the API that kelp runs again. Until then, install.sh only replaces files.
	s.MustShell(t, "systemctl start kelp")
	out := s.MustShell(t, "INSTALL_KELP_BIN=/opt/kelp/next sh /root/install.sh 2>&1")
	if !strings.Contains(out, "kelp "+scenario.NextVersion+" is running and ready") || !strings.Contains(out, "kelp "+scenario.NextVersion+" is ready: server upgrade") {
		t.Errorf("install.sh printed %s", out)
	}
	check(t, scenario.NextVersion)
}

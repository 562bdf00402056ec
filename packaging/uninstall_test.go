package packaging

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

const volume = "pvc-0123_shop_db"

// machine is a directory in which tests call single functions of the scripts. They must not call one
// that changes anything outside it.
type machine struct {
	*testing.T
	dir string
}

// newMachine returns a machine with empty files.
func newMachine(t *testing.T, files ...string) machine {
	t.Helper()
	t.Parallel()
	need.Programs(t, textTools...)
	m := machine{t, t.TempDir()}
	for _, file := range files {
		m.write(file, "")
	}
	return m
}

func (m machine) write(file, text string) {
	m.Helper()
	path := filepath.Join(m.dir, file)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		m.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		m.Fatal(err)
	}
}

// command returns a shell that runs commands with the functions of a script.
func (m machine) command(script, commands string) *exec.Cmd {
	m.Helper()
	text, err := os.ReadFile(script)
	functions, found := strings.CutSuffix(string(text), "\nmain \"$@\"\n")
	if err != nil || !found {
		m.Fatalf("%s does not end with a call of main: %v", script, err)
	}
	cmd := exec.CommandContext(m.Context(), "sh", "-c", functions+"\ndata=$PWD/data run=$PWD/run kelp=$PWD/kelp snapshots=''\n"+commands)
	cmd.Dir = m.dir
	return cmd
}

func (m machine) run(script, commands string) string {
	m.Helper()
	out, err := m.command(script, commands).CombinedOutput()
	if err != nil {
		m.Fatalf("%s: %v\n%s", commands, err, out)
	}
	return string(out)
}

func (m machine) wantFiles(want ...string) {
	m.Helper()
	var got []string
	err := fs.WalkDir(os.DirFS(m.dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			got = append(got, path)
		}
		return err
	})
	if err != nil || !slices.Equal(got, want) {
		m.Errorf("the files are %q, %v; want %q", got, err, want)
	}
}

var dataFiles = []string{
	"data/storage/" + volume + "/rows", "data/storage/pvc-0123.volume", "data/storage/pvc-0123.hold", "data/storage/pvc-0123.pin",
	"data/storage/.staging-pvc-0123.id/old/data/rows", "data/storage/.trash/entry/data/rows", "data/storage/notes",
	"data/server/token", "data/server/snapshots/a.snapshot", "data/server/manifests/web.yaml", "data/server/images/blob",
	"data/images/web.tar", "data/charts/web.tgz",
	"data/.kelp-disk-check", "data/storage/.kelp-disk-check", "data/storage/.arrivals/0123", "data/storage/.shadows/0123/rows",
	"data/storage/pvc-0123.stamp",
}

func TestUninstallNamesAndDeletesAllData(t *testing.T) {
	m := newMachine(t, dataFiles...)
	out := m.run("kelp-uninstall.sh", "ask=no; find_kept; confirm; wipe_data")
	before, _, _ := strings.Cut(out, "kept ")
	for _, want := range []string{volume, ".staging-pvc-0123.id", ".trash/entry", "a.snapshot", "server/manifests", "server/images", "web.tar", "web.tgz"} {
		if !strings.Contains(before, want) {
			t.Errorf("%s is not named in\n%s", want, out)
		}
	}
	m.wantFiles("data/storage/notes")
}

func TestUninstallWithoutTerminalNeedsYesForDataOfVolumes(t *testing.T) {
	for file, isRefused := range map[string]bool{
		"data/storage/" + volume + "/rows":                true,
		"data/storage/.trash/entry/data/rows":             true,
		"data/storage/.staging-pvc-0123.id/old/data/rows": true,
		"data/storage/.standby/receive/pair/pair.json":    true,
		"data/server/manifests/web.yaml":                  false,
	} {
		t.Run(file, func(t *testing.T) {
			m := newMachine(t, file)
			out, err := m.command("kelp-uninstall.sh", "find_kept; confirm; wipe_data").CombinedOutput()
			if (err != nil) != isRefused || strings.Contains(string(out), "pass --yes") != isRefused {
				t.Errorf("%v: %s", err, out)
			}
			if isRefused {
				m.wantFiles(file)
			}
		})
	}
}

func TestUninstallKeepsSnapshotsIfItCannotReadTheSettings(t *testing.T) {
	m := newMachine(t, "data/server/snapshots/a.snapshot", "data/server/my backups/daily/b.snapshot.zst")
	m.run("kelp-uninstall.sh", "find_kept; wipe_data")
	m.wantFiles("data/server/my backups/daily/b.snapshot.zst")
}

func TestUninstallKeepsAKubeconfigWithOtherClusters(t *testing.T) {
	m := newMachine(t)
	const cluster = "- cluster:\n    server: https://127.0.0.1:6443\n"
	m.write("own", "clusters:\n"+cluster)
	m.write("merged", "clusters:\n"+cluster+cluster)
	m.run("kelp-uninstall.sh", `remove_kubeconfig "$PWD/own"; remove_kubeconfig "$PWD/merged"; remove_kubeconfig "$PWD/missing"`)
	m.wantFiles("merged")
}

func TestKillallFailsIfAProcessDoesNotStop(t *testing.T) {
	m := newMachine(t)
	const stuck = "kill() { :; }; process_tree() { :; }; wait_until_gone() { false; }; shims() { echo none; }; supervisors() { echo none; }; "
	for _, stop := range []string{"stop_pods", "stop_processes"} {
		out, err := m.command("kelp-killall.sh", stuck+stop).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "did not stop") {
			t.Errorf("%s: %v, %s", stop, err, out)
		}
	}
}

func TestKillallKeepsRulesThatOnlyMentionKubernetes(t *testing.T) {
	m := newMachine(t)
	const own = `-A INPUT -p tcp --dport 6443 -m comment --comment "kubernetes API" -j ACCEPT` + "\n"
	m.write("saved", ":KUBE-SERVICES - [0:0]\n"+own+`-A OUTPUT -m comment --comment "kubernetes service portals" -j KUBE-SERVICES`+"\n")
	// The PATH has only these programs, so that no rule of this machine can change.
	const programs = `mkdir bin; for name in cat grep sed tr; do ln -s "$(command -v $name)" bin; done
echo 'cat saved' >bin/iptables-save; echo cat >bin/iptables-restore; chmod +x bin/iptables-*; PATH=$PWD/bin; `
	if out := m.run("kelp-killall.sh", programs+"iptables_rules"); out != own {
		t.Errorf("the rules are\n%s", out)
	}
}

func TestPurgeNamesTheDataAndKeepsFilesOfUsers(t *testing.T) {
	m := newMachine(t, append([]string{"data/server/backups/b.snapshot", "data/backups/c.snapshot"}, dataFiles...)...)
	out := m.run("package/postremove.sh", "purge_data")
	for _, want := range []string{volume, ".staging-pvc-0123.id", ".trash"} {
		if !strings.Contains(out, want) {
			t.Errorf("%s is not named in\n%s", want, out)
		}
	}
	m.wantFiles("data/backups/c.snapshot", "data/server/backups/b.snapshot", "data/storage/notes")
}

func TestPurgeFollowsNoLinkToAnotherDisk(t *testing.T) {
	m := newMachine(t, "disk/"+volume+"/rows")
	m.run("package/postremove.sh", "mkdir data; ln -s ../disk data/storage; purge_data")
	m.wantFiles("data/storage", "disk/"+volume+"/rows")
}

func TestPurgeKeepsTheDataOfAKelpThatRunsOrIsInstalled(t *testing.T) {
	m := newMachine(t)
	const check = `services="$PWD/kelp.service"; in_use || echo unused`
	for prepare, want := range map[string]string{":": "unused\n", "mkdir run": "", "touch kelp.service": "", "ln -s /dev/null kelp.service": "unused\n"} {
		if out := m.run("package/postremove.sh", "rm -rf run kelp.service; "+prepare+"; "+check); out != want {
			t.Errorf("after %s: got %q, want %q", prepare, out, want)
		}
	}
}

func TestUninstallDeletesOnlyItsSettingsBehindALink(t *testing.T) {
	m := newMachine(t, "disk/token", "disk/kubeconfig.yaml", "disk/config.yaml.d/00-install.yaml", "disk/notes")
	m.run("kelp-uninstall.sh", `ln -s disk etc; kept=''; wipe_settings "$PWD/etc"`)
	m.wantFiles("disk/notes")
}

func TestUninstallContinuesOnTheOnlyServerOfEtcd(t *testing.T) {
	m := newMachine(t, "data/server/db/etcd/member")
	m.write("kelp", "#!/bin/sh\necho 'error: this is the only server of its cluster' >&2\nexit 1\n")
	if out := m.run("kelp-uninstall.sh", "leave\necho continued"); out != "continued\n" {
		t.Errorf("got %q", out)
	}
}

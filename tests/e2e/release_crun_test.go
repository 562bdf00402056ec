//go:build e2e && release

package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// newerCrunPackage is newer than the crun of Debian 13.
const newerCrunPackage = "crun=1.27"

// A database keeps running while crun is upgraded, and the new crun manages the containers of the old crun.
func TestCrunIsUpgradedUnderDatabase(t *testing.T) {
	scenario.NeedHosts(t, 1)
	if _, err := exec.LookPath("micromamba"); err != nil {
		t.Fatal("install micromamba")
	}
	newer := filepath.Join(t.TempDir(), "crun")
	outputOf(t, "micromamba", "create", "--yes", "--quiet", "--prefix", newer, "--channel", "conda-forge", newerCrunPackage)
	s := startWithCrun(t, "crun-upgrade")
	db := startDatabase(t, s)
	first := s.MustShell(t, postmasters)
	oldVersion := s.MustShell(t, "crun --version")
	if err := s.CopyIn(t.Context(), newer, scenario.DataDir+"/newer-crun"); err != nil {
		t.Fatal(err)
	}

	s.MustShell(t, "ln -s "+scenario.DataDir+"/newer-crun/bin/crun /usr/local/bin/crun.new; mv /usr/local/bin/crun.new "+hosts.CrunPath)
	if version := s.MustShell(t, "crun --version"); version == oldVersion {
		t.Fatalf("crun is still %s", version)
	}
	transactions := db.AwaitTransactions(t, s, 0, "true")
	s.MustShell(t, "systemctl restart kelp")
	s.AwaitOutput(t, "kelp status --components | grep -c 'pods start with crun'", "1")
	transactions = db.AwaitTransactions(t, s, transactions, "true")
	s.AwaitOutput(t, postmasters, first)

	s.MustKubectl(t, "delete", "pod", "db-0", "--timeout=2m")
	awaitRuntime(t, s, "postgres", "crun")
	db.AwaitTransactions(t, s, transactions, "true")
	db.CheckFiles(t, s)
}

// A pod that this version has started with crun keeps running after a rollback, and the last release deletes it.
func TestReleaseKeepsPodsOfCrun(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := lastRelease.boot(t, "crun-pods", "server", withoutGateway)
	if err := s.InstallCrun(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.MustStartKelp(t)
	startUnconfirmedUpgrade(t, s)
	pod := s.StartPortPod(t, "kept", 8101)
	awaitRuntime(t, s, "web", "crun")
	before := s.MustShell(t, "pgrep -x httpd")

	s.MustShell(t, "kelp upgrade --rollback; cmp "+oldKelp+" /proc/$(systemctl show --value -p MainPID kelp)/exe")
	pod.Check(t)
	s.AwaitOutput(t, "kelp kubectl exec kept -- true; pgrep -x httpd", before)
	pod.Delete(t)
	s.StartPortPod(t, "later", 8101)
	awaitRuntime(t, s, "web", "crun")
}

//go:build e2e && release

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const (
	// newNamespace is created after the upgrade.
	newNamespace = "new"
	// movedDir gets the data of this version on the way back.
	movedDir = "/var/lib/kelp-moved"
	// printTrialSecret prints what the new version has stored before it was rolled back.
	printTrialSecret = "kelp kubectl get secret on-trial -o jsonpath={.data.password} | base64 -d"
)

// A package replaces the binary, so this version saves the snapshot before-upgrade. The last release restores it.
func TestReleaseRestoresSnapshotOfUpgradeByPackage(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := lastRelease.boot(t, "packaged", "server", withoutGateway)
	s.MustStartKelp(t)
	storeObjects(t, s)
	data := oldData{ca: serverCAOf(t, s)}
	replaceKelp(t, s, newKelp)
	s.MustStartKelp(t)
	awaitMigrated(t, s)
	s.MakeNamespace(t, newNamespace)
	checkWayBack(t, s, data)
}

// killNewVersion kills kelp if it runs the binary on trial. It succeeds when a rollback has removed that binary.
const killNewVersion = `pid=$(systemctl show --value -p MainPID kelp)
if [ "$(readlink /proc/$pid/exe)" = ` + hosts.KelpPath + `.next ]; then kill -KILL $pid; fi
test ! -e ` + hosts.KelpPath + `.next`

// startUnconfirmedUpgrade returns when the new version is ready on a machine, but cannot confirm that. The command
// keeps running as the unit upgrade.
func startUnconfirmedUpgrade(t *testing.T, s *scenario.Server, flags ...string) {
	t.Helper()
	// The confirmation needs this name for a link.
	s.MustShell(t, "mkdir -p "+hosts.KelpPath+".keep/blocked")
	s.MustShell(t, "systemd-run --quiet --unit=upgrade kelp upgrade --timeout=20m "+strings.Join(flags, " ")+" "+newKelp)
	hosts.Eventually(t, 5*scenario.Ready, "the new version is ready", logged(s, "failed to complete upgrade"))
}

// checkFailedStartRollsBack lets the new version migrate and change the data of a server, and then crash at each
// start. The last release must return by itself, and read what both have stored.
func checkFailedStartRollsBack(t *testing.T, s *scenario.Server, data oldData, flags ...string) {
	t.Helper()
	startUnconfirmedUpgrade(t, s, flags...)
	s.MustKubectl(t, "create", "secret", "generic", "on-trial", "--from-literal=password=trial")
	hosts.Eventually(t, 2*scenario.Ready, "kelp gives the new version up", func(ctx context.Context) error {
		_, err := s.Shell(ctx, killNewVersion)
		return err
	})
	s.AwaitOutputWithin(t, 2*scenario.Ready, "systemctl is-failed upgrade", "failed")
	s.MustShell(t, "journalctl --unit=upgrade | grep 'not ready after 3 starts'; rm -r "+hosts.KelpPath+".keep")
	checkRunning(t, oldKelp, s)
	awaitFormat(t, s, lastRelease.format)
	data.checkObjects(t, s)
	s.AwaitOutput(t, printTrialSecret, "trial")
}

// checkRollbackIsRefused checks that a machine keeps running the version that it has confirmed.
func checkRollbackIsRefused(t *testing.T, s *scenario.Server) {
	t.Helper()
	pid := s.PID(t)
	s.CheckError(t, fmt.Sprint("format ", datadir.Current), "upgrade", "--rollback")
	checkRunning(t, newKelp, s)
	if s.PID(t) != pid {
		t.Errorf("the refused rollback has restarted kelp on %s", s.Name)
	}
}

// checkWayBack takes a server back to the last release with its newest snapshot before-upgrade, as docs/recover.md
// describes it.
func checkWayBack(t *testing.T, s *scenario.Server, data oldData) {
	t.Helper()
	snapshot := s.MustShell(t, "cd "+scenario.SnapshotsDir+"; printf '%s\\n' before-upgrade-*.zst | tail -n 1")
	killAll(t, s)
	s.MustShell(t, "mkdir "+movedDir+"; cd "+scenario.DataDir+"; mv server agent "+movedDir)
	t.Log(s.MustShell(t, oldKelp+" snapshot restore --token-file="+movedDir+"/server/token "+movedDir+"/server/snapshots/"+snapshot))
	s.MustShell(t, "install -D -t "+scenario.ManifestsDir+" "+movedDir+"/server/manifests/app.yaml")
	s.MustShell(t, "if [ -d "+movedDir+"/server/images ]; then cp -a "+movedDir+"/server/images "+scenario.DataDir+"/server/; fi")
	replaceKelp(t, s, oldKelp)
	s.MustStartKelp(t)
	checkRunning(t, oldKelp, s)
	s.AwaitComponent(t, "containerd")
	awaitFormat(t, s, lastRelease.format)
	data.checkObjects(t, s)
	s.AwaitOutput(t, "kelp kubectl get namespace "+newNamespace+" --ignore-not-found", "")
}

// checkWayBackOfAgent lets an upgraded agent join a server that has returned to the last release. It keeps its name
// and its volume.
func checkWayBackOfAgent(t *testing.T, s, agent *scenario.Server) {
	t.Helper()
	killAll(t, agent)
	written := agent.MustShell(t, "cat "+volumePattern("old/disk-"+agent.Name)+"/file")
	agent.MustShell(t, "mkdir "+movedDir+"; cd "+scenario.DataDir+"; mv server agent "+movedDir+"; rm /etc/kelp/identity.json")
	replaceKelp(t, agent, oldKelp)
	agent.MustWriteFile(t, scenario.ConfigFile, scenario.AgentConfig(s, s.MustShell(t, "kelp token create --for="+agent.Name)))
	agent.MustStartKelp(t)
	checkRunning(t, oldKelp, agent)
	s.AwaitNode(t, agent.Name, scenario.Joined)
	s.AwaitOutputWithin(t, 2*scenario.Ready, "kelp kubectl -n old exec user-"+agent.Name+" -- cat /data/file", written)
}

//go:build e2e && release

package e2e

import (
	"fmt"
	"slices"
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// oldTaint is a setting of an agent. The upgraded agent lacks it.
const oldTaint = "node: {taints: ['old=yes:PreferNoSchedule']}\n"

// A server with SQLite and an agent of the last release are upgraded, and keep their data. A failed start rolls
// back. After a confirmed start, the snapshot from before the upgrade is the way back.
func TestReleaseWithSQLiteIsUpgraded(t *testing.T) {
	scenario.NeedHosts(t, 3)
	s := lastRelease.bootWithBtrfs(t, "old-server", "server", "")
	s.MustStartKelp(t)
	agent := lastRelease.bootWithBtrfs(t, "old-agent", "agent", scenario.AgentConfig(s, s.AgentToken(t))+oldTaint)
	agent.MustStartKelp(t)
	s.AwaitNode(t, agent.Name, scenario.Joined)
	work := startOngoing(t, standby.Manual, agent, s)
	data := storeOldData(t, s, s, agent)
	s.InstallOldestRestic(t) // the last release does not include it
	agent.InstallOldestRestic(t)
	backUpVolumes(t, s)
	importImage(t, s, oldImage, "old")
	fillTrash(t, s, agent)

	checkFailedStartRollsBack(t, s, data)
	work.checkCopying(t, "rolled-back")
	if out, _ := s.Upgrade(t, newKelp); out.Code != 0 {
		t.Fatalf("kelp upgrade: %+v", out)
	}
	work.failAnotherJob(t)
	work.checkCopying(t, "server-upgraded")
	replaceKelp(t, agent, newKelp)
	agent.MustWriteFile(t, scenario.ConfigFile, fmt.Sprintf("server: https://%s:6443\n", s.Address)) // it needs no token
	agent.MustStartKelp(t)
	s.AwaitNode(t, agent.Name, scenario.Joined)
	work.checkCopying(t, "agent-upgraded")
	data.check(t, s, newNamespace)
	awaitMigrated(t, s)
	s.AwaitOutput(t, "kelp kubectl get node "+agent.Name+" -o jsonpath={.spec.taints}", "")
	s.AwaitOutput(t, "kelp kubectl top node --no-headers | grep -vc unknown", "2")

	checkAlertEnded := work.endAlert(t)
	t.Run("a rollback is refused", func(t *testing.T) { checkRollbackIsRefused(t, s) })
	t.Run("an old volume backup restores", func(t *testing.T) { checkOldVolumeBackup(t, s, agent) })
	t.Run("an imported image runs", func(t *testing.T) { checkVersion(t, s, agent, oldImage, "Always", "old") })
	t.Run("a volume in the old trash comes back", func(t *testing.T) { checkOldTrash(t, s, agent) })
	t.Run("an old token is valid", func(t *testing.T) {
		late := scenario.OwnHost(t, scenario.SpecNamed("late-agent"), "agent", scenario.AgentConfig(s, data.token))
		late.MustStartKelp(t)
		s.AwaitNode(t, late.Name, scenario.Joined)
	})
	checkAlertEnded()
	agent.MustStopKelp(t)
	t.Run("an old snapshot restores", func(t *testing.T) { checkOldSnapshot(t, s, data) })
	t.Run("the last release restores its own snapshot", func(t *testing.T) {
		checkWayBack(t, s, data)
		s.AwaitOutput(t, printTrialSecret, "trial")
		s.AwaitOutputWithin(t, 2*scenario.Ready, "kelp kubectl -n old exec user-"+s.Name+" -- cat /data/file", "precious")
		checkVersion(t, s, s, oldImage, "Always", "old")
		checkWayBackOfAgent(t, s, agent)
	})
}

// checkOldSnapshot restores a snapshot of the last release on its server after a rotation of the CAs,
// and on a new server with etcd.
func checkOldSnapshot(t *testing.T, s *scenario.Server, data oldData) {
	fresh := scenario.OwnServer(t, scenario.SpecNamed("new-server"), "datastore: {kind: etcd}\n")
	fresh.MustWriteFile(t, "/root/token", s.ServerToken(t))
	if _, err := fresh.RunInput(t.Context(), s.MustShell(t, "base64 "+data.snapshot), "sh", "-c", "base64 -d >/root/old.snapshot"); err != nil {
		t.Fatal(err)
	}
	s.MustShell(t, "kelp kubectl delete secret precious; kelp certificate rotate-ca; kelp snapshot verify "+data.snapshot)
	s.MustStopKelp(t)
	s.MustShell(t, "kelp snapshot restore "+data.snapshot)
	s.MustStartKelp(t)
	rotated := data
	rotated.ca = serverCAOf(t, s)
	rotated.checkObjects(t, s)
	s.MustStopKelp(t)

	fresh.MustShell(t, "kelp snapshot restore --token-file=/root/token /root/old.snapshot")
	fresh.MustStartKelp(t)
	data.checkObjects(t, fresh)
}

// threeOldServers starts three servers and an agent of a release.
func threeOldServers(t *testing.T, r release) (servers []*scenario.Server, agent *scenario.Server) {
	t.Helper()
	one := r.bootWithBtrfs(t, "old-one", "server", "")
	one.MustStartKelp(t)
	servers = []*scenario.Server{one}
	for _, name := range []string{"old-two", "old-three"} {
		s := r.bootWithBtrfs(t, name, "server", scenario.ServerConfig(one, one.ServerToken(t)))
		s.MustStartKelp(t)
		servers = append(servers, s)
	}
	agent = r.bootWithBtrfs(t, "old-agent", "agent", scenario.AgentConfig(one, one.AgentToken(t)))
	agent.MustStartKelp(t)
	one.AwaitVoters(t, 3*scenario.Soon, 3, 0)
	for _, s := range append(servers, agent) {
		one.AwaitNode(t, s.Name, scenario.Joined)
	}
	return slices.Clip(servers), agent
}

// kelp upgrade --cluster of the last release upgrades three servers and an agent under constant writes, and a
// site keeps its route. In the first attempt, one server fails to start, and rolls back. After the second, the
// snapshot from before the upgrade is the way back.
func TestReleaseWithEtcdIsUpgraded(t *testing.T) {
	scenario.NeedThreeServers(t)
	servers, agent := threeOldServers(t, lastRelease)
	all := append(servers, agent)
	one := servers[0]
	work := startOngoing(t, standby.Auto, agent, servers...)
	data := storeOldData(t, one, servers[1], agent)
	one.MustKubectl(t, "-n", "old", "create", "ingress", "site", "--rule=site.example.com/*=on-"+agent.Name+":80")
	site := "curl -sf -H 'Host: site.example.com' http://" + agent.Address + "/ | grep -c 'hello from'"
	one.AwaitOutput(t, site, "1")
	l := scenario.StartLedger(t, one.ClientThrough(t, agent))
	l.AwaitWrites(t, scenario.Soon)

	// The first server leads, so its turn comes when the others have confirmed the new version.
	checkFailedStartRollsBack(t, one, data, "--cluster")
	checkRunning(t, oldKelp, agent)
	one.AwaitVoters(t, scenario.Soon, 3, 0)
	l.AwaitWrites(t, scenario.Soon)
	one.AwaitOutputWithin(t, scenario.Ready, site, "1")

	if out, _ := one.Upgrade(t, "--cluster", "--timeout=15m", newKelp); out.Code != 0 {
		t.Fatalf("kelp upgrade --cluster: %+v", out)
	}
	work.failAnotherJob(t)
	checkRunning(t, newKelp, all...)
	l.AwaitWrites(t, scenario.Soon)
	l.Stop()
	l.CheckWrites(t, servers[2].Client(t))
	data.check(t, one, newNamespace)
	one.AwaitVoters(t, scenario.Soon, 3, 0)
	awaitMigrated(t, one)
	one.MustKubectl(t, "-n", "kelp-gateway", "rollout", "status", "daemonset", "--timeout=10m")
	one.AwaitOutput(t, site, "1")
	work.checkCopying(t, "upgraded")
	t.Run("a rollback is refused", func(t *testing.T) {
		checkRollbackIsRefused(t, agent)
		checkRollbackIsRefused(t, one)
	})
	checkAlertEnded := work.endAlert(t)
	work.checkFailover(t)
	checkAlertEnded()

	t.Run("the last release restores its own snapshot", func(t *testing.T) {
		scenario.Destroy(t, agent)
		for _, s := range servers {
			s.MustStopKelp(t)
		}
		checkWayBack(t, one, data)
	})
}

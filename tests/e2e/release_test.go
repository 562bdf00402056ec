//go:build e2e && release

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// A server with SQLite and an agent of each earlier release are upgraded, and keep their data.
func TestReleaseWithSQLiteIsUpgraded(t *testing.T) { eachRelease(t, checkUpgradeWithSQLite) }

func checkUpgradeWithSQLite(t *testing.T, r release) {
	scenario.NeedHosts(t, 3)
	const taint = "node: {taints: ['old=yes:PreferNoSchedule']}\n"
	s := r.boot(t, "s-"+r.commit, "server", "")
	s.MustStartKelp(t)
	agent := r.boot(t, "a-"+r.commit, "agent", scenario.AgentConfig(s, s.AgentToken(t))+taint)
	agent.MustStartKelp(t)
	s.AwaitNode(t, agent.Name, scenario.Joined)
	data := r.fill(t, s, s, agent)
	if r.format > 2 {
		backUpVolumes(t, s)
		importImage(t, s, oldImage, "old")
	}
	if r.format > 3 {
		fillTrash(t, s, agent)
	}
	work := r.startOngoing(t, standby.Manual, agent, s)

	checkRollbackAfterMigration(t, s, data)
	work.checkCopying(t, "rolled-back")
	if out, _ := s.Upgrade(t, newKelp); out.Code != 0 {
		t.Fatalf("kelp upgrade: %+v", out)
	}
	work.failAnotherJob(t)
	work.checkCopying(t, "server-upgraded")
	replaceKelp(t, agent, newKelp)
	agent.MustWriteFile(t, "/etc/kelp/config.yaml", fmt.Sprintf("server: https://%s:6443\n", s.Address)) // it needs no token
	agent.MustStartKelp(t)
	s.AwaitNode(t, agent.Name, scenario.Joined)
	work.checkCopying(t, "agent-upgraded")
	data.check(t, s, "new")
	awaitMigrated(t, s)
	s.AwaitOutput(t, "kelp kubectl get node "+agent.Name+" -o jsonpath={.spec.taints}", "")
	s.AwaitOutput(t, "kelp kubectl top node --no-headers | grep -vc unknown", "2")

	if r.format > 2 {
		t.Run("an old volume backup restores", func(t *testing.T) { checkOldVolumeBackup(t, s, agent) })
		t.Run("an imported image runs", func(t *testing.T) { checkVersion(t, s, agent, oldImage, "Always", "old") })
	}
	if r.format > 3 {
		t.Run("a volume in the old trash comes back", func(t *testing.T) { checkOldTrash(t, s, agent) })
	}
	t.Run("an old token is valid", func(t *testing.T) {
		late := scenario.OwnHost(t, scenario.SpecNamed("l-"+r.commit), "agent", scenario.AgentConfig(s, data.token))
		late.MustStartKelp(t)
		s.AwaitNode(t, late.Name, scenario.Joined)
	})
	work.checkAlertEnds(t)
	t.Run("an old snapshot restores", func(t *testing.T) { checkOldSnapshot(t, s, data) })
}

// checkRollbackAfterMigration lets the new version run without being confirmed, and returns to the
// old one. What both have stored meanwhile must survive.
func checkRollbackAfterMigration(t *testing.T, s *scenario.Server, data oldData) {
	t.Helper()
	old := s.Version(t)
	startUnconfirmedUpgrade(t, s)
	s.MustKubectl(t, "create", "secret", "generic", "on-trial", "--from-literal=password=trial")
	s.MustShell(t, "kelp upgrade --rollback; rm -r "+hosts.KelpPath+".keep")
	if now := s.Version(t); now != old {
		t.Fatalf("after the rollback, the version is %s, want %s", now, old)
	}
	data.checkObjects(t, s)
	s.AwaitOutput(t, "kelp kubectl get secret on-trial -o jsonpath={.data.password} | base64 -d", "trial")
	s.MustShell(t, "kelp secrets-encrypt rotate") // the next upgrade must migrate this key, too
}

func startUnconfirmedUpgrade(t *testing.T, s *scenario.Server) {
	t.Helper()
	// The confirmation needs this name for a link.
	s.MustShell(t, "mkdir -p "+hosts.KelpPath+".keep/blocked; systemd-run --quiet kelp upgrade --timeout=20m "+newKelp)
	hosts.Eventually(t, 2*scenario.Ready, "the new version is ready", logged(s, "failed to complete upgrade"))
}

// checkOldSnapshot restores a snapshot of the old release on its server after a rotation of the CAs,
// and on a new server with etcd.
func checkOldSnapshot(t *testing.T, s *scenario.Server, data oldData) {
	fresh := scenario.OwnServer(t, scenario.SpecNamed("r-"+data.commit), "datastore: {kind: etcd}\n")
	fresh.MustWriteFile(t, "/root/token", s.ServerToken(t))
	if _, err := fresh.RunInput(t.Context(), s.MustShell(t, "base64 "+data.snapshot), "sh", "-c", "base64 -d >/root/old.snapshot"); err != nil {
		t.Fatal(err)
	}
	s.MustShell(t, "kelp kubectl delete secret precious; kelp certificate rotate-ca; kelp snapshot verify "+data.snapshot)
	s.MustStopKelp(t)
	restore := "kelp snapshot restore "
	if data.format == 1 {
		s.CheckError(t, "no authentication code", "snapshot", "restore", data.snapshot)
		restore += "--token-file=" + scenario.DataDir + "/server/token "
	}
	s.MustShell(t, restore+data.snapshot)
	s.MustStartKelp(t)
	rotated := data
	rotated.ca = s.MustShell(t, "cat "+scenario.DataDir+"/server/tls/server-ca.crt")
	rotated.checkObjects(t, s)
	s.MustStopKelp(t)

	fresh.MustShell(t, "kelp snapshot restore --token-file=/root/token /root/old.snapshot")
	fresh.MustStartKelp(t)
	data.checkObjects(t, fresh)
}

// threeOldServers starts three servers and an agent of a release.
func threeOldServers(t *testing.T, r release) (servers []*scenario.Server, agent *scenario.Server) {
	t.Helper()
	one := r.boot(t, "one-"+r.commit, "server", "")
	one.MustStartKelp(t)
	servers = []*scenario.Server{one}
	for _, name := range []string{"two-", "three-"} {
		s := r.boot(t, name+r.commit[:3], "server", scenario.ServerConfig(one, one.ServerToken(t)))
		s.MustStartKelp(t)
		servers = append(servers, s)
	}
	agent = r.boot(t, "ha-"+r.commit, "agent", scenario.AgentConfig(one, one.AgentToken(t)))
	agent.MustStartKelp(t)
	one.AwaitVoters(t, 3*scenario.Soon, 3, 0)
	for _, s := range append(servers, agent) {
		one.AwaitNode(t, s.Name, scenario.Joined)
	}
	return servers, agent
}

// Three servers and an agent of each earlier release are upgraded, and keep their data.
func TestReleaseWithEtcdIsUpgraded(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		scenario.NeedThreeServers(t)
		if r.format == 1 {
			checkUpgradeOfStoppedCluster(t, r)
			return
		}
		checkClusterUpgrade(t, r)
	})
}

// checkUpgradeOfStoppedCluster stops three servers with format 1, and starts them with this version. The
// first release can restore the snapshot from before the migration.
func checkUpgradeOfStoppedCluster(t *testing.T, r release) {
	servers, agent := threeOldServers(t, r)
	one := servers[0]
	data := r.fill(t, one, servers[1], agent)
	// The leader stops last. In format 1, a new leader prunes the objects of manifests that it lacks.
	for _, s := range slices.Backward(servers) {
		replaceKelp(t, s, newKelp)
	}
	for _, s := range servers {
		s.MustShell(t, "systemctl start --no-block kelp")
	}
	one.AwaitVoters(t, 3*scenario.Soon, 3, 0)
	replaceKelp(t, agent, newKelp)
	agent.MustStartKelp(t)
	data.check(t, one, "new")
	for _, s := range servers {
		data.checkObjects(t, s)
		awaitMigrated(t, s)
		s.AwaitOutput(t, "kelp kubectl -n old exec user-"+agent.Name+" -- cat /data/file", "precious") // with the same kubelet CA
	}
	one.AwaitOutput(t, "kelp status | grep -c '3 servers, 1 agent, all ready'", "1")

	for _, s := range append(servers, agent) {
		s.MustStopKelp(t)
	}
	saved := one.MustShell(t, "ls "+scenario.DataDir+"/server/snapshots/before-upgrade-*.zst")
	replaceKelp(t, one, oldKelp)
	one.MustShell(t, "mkdir /root/new; mv "+scenario.DataDir+"/server "+scenario.DataDir+"/agent/tls "+scenario.DataDir+"/agent/cluster.json /root/new")
	one.MustShell(t, "kelp snapshot restore --token-file=/root/new/server/token "+strings.Replace(saved, scenario.DataDir, "/root/new", 1))
	one.MustShell(t, "install -D -t "+scenario.ManifestsDir+" /root/new/server/manifests/app.yaml")
	one.MustStartKelp(t)
	data.checkObjects(t, one)
}

// checkClusterUpgrade lets kelp upgrade --cluster of a release upgrade three servers and an agent under
// constant writes. A site keeps its route.
func checkClusterUpgrade(t *testing.T, r release) {
	servers, agent := threeOldServers(t, r)
	one := servers[0]
	data := r.fill(t, one, servers[1], agent)
	one.MustKubectl(t, "-n", "old", "create", "ingress", "site", "--rule=site.example.com/*=on-"+agent.Name+":80")
	site := "curl -sf -H 'Host: site.example.com' http://" + agent.Address + "/ | grep -c 'hello from'"
	one.AwaitOutput(t, site, "1")
	work := r.startOngoing(t, standby.Auto, agent, servers...)
	l := scenario.StartLedger(t, one.ClientThrough(t, agent))
	l.AwaitWrites(t, scenario.Soon)

	if out, _ := one.Upgrade(t, "--cluster", "--timeout=15m", newKelp); out.Code != 0 {
		t.Fatalf("kelp upgrade --cluster: %+v", out)
	}
	work.failAnotherJob(t)
	want := strings.Fields(one.MustShell(t, newKelp+" --version"))[1]
	for _, s := range append(servers, agent) {
		if got := s.Version(t); got != want {
			t.Errorf("%s runs kelp %s, want %s", s.Name, got, want)
		}
	}
	l.AwaitWrites(t, scenario.Soon)
	l.Stop()
	l.CheckWrites(t, servers[2].Client(t))
	data.check(t, one, "new")
	one.AwaitVoters(t, scenario.Soon, 3, 0)
	awaitMigrated(t, one)
	one.MustKubectl(t, "-n", "kelp-gateway", "rollout", "status", "daemonset", "--timeout=10m")
	one.AwaitOutput(t, site, "1")
	work.checkCopying(t, "upgraded")
	work.checkAlertEnds(t)
	work.checkFailover(t)
}

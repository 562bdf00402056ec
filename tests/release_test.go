//go:build e2e && release

package tests

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
)

// A server with SQLite and an agent of each earlier release are upgraded, and keep their data.
func TestReleaseWithSQLiteIsUpgraded(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) {
			needHosts(t, 6)
			const taint = "node: {taints: ['old=yes:PreferNoSchedule']}\n"
			s := r.boot(t, "s-"+r.commit, "server", "")
			s.start(t)
			agent := r.boot(t, "a-"+r.commit, "agent", agentConfig(s, s.agentToken(t))+taint)
			agent.start(t)
			s.awaitNode(t, agent.Name, joined)
			data := r.fill(t, s, s, agent)

			checkRollbackAfterMigration(t, s, data)
			if out, _ := s.upgrade(t, newKelp); out.Code != 0 {
				t.Fatalf("kelp upgrade: %+v", out)
			}
			agent.replaceKelp(t, newKelp)
			agent.write(t, "/etc/kelp/config.yaml", fmt.Sprintf("server: https://%s:6443\n", s.Address)) // it needs no token
			agent.start(t)
			s.awaitNode(t, agent.Name, joined)
			data.check(t, s, "new")
			s.awaitMigrated(t)
			s.awaitOutput(t, "kelp kubectl get node "+agent.Name+" -o jsonpath={.spec.taints}", "")
			s.awaitOutput(t, "kelp kubectl top node --no-headers | grep -vc unknown", "2")

			t.Run("an old token is valid", func(t *testing.T) {
				late := ownHost(t, specNamed("l-"+r.commit), "agent", agentConfig(s, data.token))
				late.start(t)
				s.awaitNode(t, late.Name, joined)
			})
			t.Run("an old snapshot restores", func(t *testing.T) { checkOldSnapshot(t, s, data) })
		})
	}
}

// checkRollbackAfterMigration lets the new version run without being confirmed, and returns to the
// old one. What both have stored meanwhile must survive.
func checkRollbackAfterMigration(t *testing.T, s *server, data oldData) {
	t.Helper()
	old := s.version(t)
	// The confirmation needs this name for a link.
	s.run(t, "mkdir -p "+hosts.KelpPath+".keep/blocked; systemd-run --quiet kelp upgrade --timeout=20m "+newKelp)
	hosts.Eventually(t, 2*ready, "the new version is ready", s.logged("failed to complete upgrade"))
	s.kubectl(t, "create", "secret", "generic", "on-trial", "--from-literal=password=trial")
	s.run(t, "kelp upgrade --rollback; rm -r "+hosts.KelpPath+".keep")
	if now := s.version(t); now != old {
		t.Fatalf("after the rollback, the version is %s, want %s", now, old)
	}
	data.checkObjects(t, s)
	s.awaitOutput(t, "kelp kubectl get secret on-trial -o jsonpath={.data.password} | base64 -d", "trial")
	s.run(t, "kelp secrets-encrypt rotate") // the next upgrade must migrate this key, too
}

// checkOldSnapshot restores a snapshot of the old release on its server after a rotation of the CAs,
// and on a new server with etcd.
func checkOldSnapshot(t *testing.T, s *server, data oldData) {
	fresh := ownServer(t, specNamed("r-"+data.commit), "datastore: {kind: etcd}\n")
	fresh.write(t, "/root/token", s.serverToken(t))
	if _, err := fresh.RunInput(t.Context(), s.run(t, "base64 "+data.snapshot), "sh", "-c", "base64 -d >/root/old.snapshot"); err != nil {
		t.Fatal(err)
	}
	s.run(t, "kelp kubectl delete secret precious; kelp certificate rotate-ca; kelp snapshot verify "+data.snapshot)
	s.stopKelp(t)
	restore := "kelp snapshot restore "
	if data.format == 1 {
		s.checkError(t, "no authentication code", "snapshot", "restore", data.snapshot)
		restore += "--token-file=" + dataDir + "/server/token "
	}
	s.run(t, restore+data.snapshot)
	s.start(t)
	rotated := data
	rotated.ca = s.run(t, "cat "+dataDir+"/server/tls/server-ca.crt")
	rotated.checkObjects(t, s)
	s.stopKelp(t)

	fresh.run(t, "kelp snapshot restore --token-file=/root/token /root/old.snapshot")
	fresh.start(t)
	data.checkObjects(t, fresh)
}

// threeOldServers starts three servers and an agent of a release.
func threeOldServers(t *testing.T, r release) (servers []*server, agent *server) {
	t.Helper()
	one := r.boot(t, "one-"+r.commit, "server", "")
	one.start(t)
	servers = []*server{one}
	for _, name := range []string{"two-", "three-"} {
		s := r.boot(t, name+r.commit[:3], "server", serverConfig(one, one.serverToken(t)))
		s.start(t)
		servers = append(servers, s)
	}
	agent = r.boot(t, "ha-"+r.commit, "agent", agentConfig(one, one.agentToken(t)))
	agent.start(t)
	one.awaitVoters(t, 3*soon, 3, 0)
	for _, s := range append(servers, agent) {
		one.awaitNode(t, s.Name, joined)
	}
	return servers, agent
}

// Three servers with format 1 stop, and start with this version. The first release can restore the
// snapshot from before the migration.
func TestRelease1WithEtcdIsUpgraded(t *testing.T) {
	needHosts(t, 6)
	servers, agent := threeOldServers(t, release1)
	one := servers[0]
	data := release1.fill(t, one, servers[1], agent)
	for _, s := range servers {
		s.replaceKelp(t, newKelp)
	}
	for _, s := range servers {
		s.run(t, "systemctl start --no-block kelp")
	}
	one.awaitVoters(t, 3*soon, 3, 0)
	agent.replaceKelp(t, newKelp)
	agent.start(t)
	data.check(t, one, "new")
	for _, s := range servers {
		data.checkObjects(t, s)
		s.awaitMigrated(t)
		s.awaitOutput(t, "kelp kubectl -n old exec user-"+agent.Name+" -- cat /data/file", "precious") // with the same kubelet CA
	}
	one.awaitOutput(t, "kelp status | grep -c '3 servers, 1 agent, all ready'", "1")

	for _, s := range append(servers, agent) {
		s.stopKelp(t)
	}
	saved := one.run(t, "ls "+dataDir+"/server/snapshots/before-upgrade-*.zst")
	one.replaceKelp(t, oldKelp)
	one.run(t, "mkdir /root/new; mv "+dataDir+"/server "+dataDir+"/agent/tls "+dataDir+"/agent/cluster.json /root/new")
	one.run(t, "kelp snapshot restore --token-file=/root/new/server/token "+strings.Replace(saved, dataDir, "/root/new", 1))
	one.start(t)
	data.checkObjects(t, one)
}

// kelp upgrade --cluster of the release with format 2 upgrades three servers and an agent under
// constant writes. A site keeps its route.
func TestRelease2WithEtcdIsUpgraded(t *testing.T) {
	needHosts(t, 6)
	servers, agent := threeOldServers(t, release2)
	one := servers[0]
	data := release2.fill(t, one, servers[1], agent)
	one.kubectl(t, "-n", "old", "create", "ingress", "site", "--rule=site.example.com/*=on-"+agent.Name+":80")
	site := "curl -sf -H 'Host: site.example.com' http://" + agent.Address + "/ | grep -c 'hello from'"
	one.awaitOutput(t, site, "1")
	l := startLedger(t, one.clientThrough(t, agent))
	l.awaitWrites(t, soon)

	if out, _ := one.upgrade(t, "--cluster", "--timeout=15m", newKelp); out.Code != 0 {
		t.Fatalf("kelp upgrade --cluster: %+v", out)
	}
	want := strings.Fields(one.run(t, newKelp+" --version"))[1]
	for _, s := range append(servers, agent) {
		if got := s.version(t); got != want {
			t.Errorf("%s runs kelp %s, want %s", s.Name, got, want)
		}
	}
	l.awaitWrites(t, soon)
	l.stop()
	l.checkWrites(t, servers[2].client(t))
	data.check(t, one, "new")
	one.awaitVoters(t, soon, 3, 0)
	one.awaitMigrated(t)
	one.kubectl(t, "-n", "kelp-gateway", "rollout", "status", "daemonset", "--timeout=10m")
	one.awaitOutput(t, site, "1")
}

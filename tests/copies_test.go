//go:build e2e

package tests

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
)

// backUpMachine writes what a backup of the machine has, without images, to an archive. kelp must be
// stopped or paused.
func (s *server) backUpMachine(t *testing.T, archive string) {
	t.Helper()
	s.run(t, "tar -C / --exclude=var/lib/kelp/agent/containerd --exclude=var/lib/kelp/bin --exclude=var/lib/kelp/images --exclude='*.tmp' -czf "+archive+" var/lib/kelp etc/kelp")
}

// restoreMachine replaces the data and the configuration with an archive. kelp must be stopped.
func (s *server) restoreMachine(t *testing.T, archive string) {
	t.Helper()
	s.run(t, "cd "+dataDir+"; mkdir -p agent; rm -rf server /etc/kelp; find agent -mindepth 1 -maxdepth 1 ! -name containerd -exec rm -rf {} +; tar -C / -xzf "+archive)
}

// cloneTo copies a running machine to another host.
func (s *server) cloneTo(t *testing.T, clone *server) {
	t.Helper()
	resume := s.pauseKelp(t)
	s.backUpMachine(t, "/root/clone.tgz")
	resume()
	clone.write(t, "/root/clone.base64", s.run(t, "base64 /root/clone.tgz")+"\n")
	clone.run(t, "base64 -d /root/clone.base64 >/root/clone.tgz")
	clone.restoreMachine(t, "/root/clone.tgz")
}

// Missing data is no first start, and neither a clone nor an old backup of a machine takes its place.
func TestCopiesOfMachines(t *testing.T) {
	needHosts(t, 5)
	one := ownServer(t, specNamed("copy-one"), "disable: [helm, metrics-server]\n")
	one.start(t)
	agent := ownHost(t, specNamed("copy-agent"), "agent", agentConfig(one, one.agentToken(t)))
	spare := ownHost(t, specNamed("copy-spare"), "agent", "")
	one.stopKelp(t)
	one.backUpMachine(t, "/root/alone.tgz")
	t.Run("data disk is missing", func(t *testing.T) {
		one.run(t, "mount -t tmpfs empty "+dataDir)
		one.checkError(t, "does not have that data", "server")
		if left := one.run(t, "ls -A "+dataDir+"; umount "+dataDir); left != "" {
			t.Errorf("kelp wrote %s", left)
		}
	})
	one.start(t)
	t.Run("install.sh cannot join another cluster", func(t *testing.T) {
		script, err := os.ReadFile("../install.sh")
		if err != nil {
			t.Fatal(err)
		}
		r, err := one.Exec(t.Context(), string(script), "env", "INSTALL_KELP_BIN="+hosts.KelpPath, "KELP_URL=https://"+spare.Address+":6443", "KELP_TOKEN=a-secret-of-another-cluster", "sh", "-s", "server")
		if err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "a cluster of its own") || !strings.Contains(r.Stderr, "nothing was changed") {
			t.Errorf("exit status %d, %v: %s", r.Code, err, r.Stderr)
		}
	})
	agent.start(t)
	checkClone := func(t *testing.T, original *server, command string) {
		original.cloneTo(t, spare)
		spare.checkError(t, "two machines use the name "+original.Name, command)
		one.awaitDiagnosis(t, soon, "problem", "two machines use the name "+original.Name, original.Address, spare.Address)
	}
	t.Run("agent is cloned", func(t *testing.T) { checkClone(t, agent, "agent") })

	two := ownHost(t, specNamed("copy-two"), "server", serverConfig(one, one.serverToken(t)))
	three := ownHost(t, specNamed("copy-three"), "server", serverConfig(one, one.serverToken(t)))
	two.start(t)
	one.awaitVoters(t, 2*soon, 1, 1)
	one.stopKelp(t)
	one.backUpMachine(t, "/root/only-voter.tgz")
	one.start(t)
	three.start(t)
	one.awaitVoters(t, 3*soon, 3, 0)
	l := startLedger(t, one.clientThrough(t, agent))
	t.Run("server is cloned", func(t *testing.T) {
		checkClone(t, three, "server")
		spare.run(t, "rm -r "+dataDir+"/server/db/etcd "+dataDir+"/server/copy.json")
		spare.checkError(t, "two machines use the name "+three.Name, "server")
		one.awaitVoters(t, soon, 3, 0)
	})
	t.Run("server is off during two rotations", func(t *testing.T) {
		three.stopKelp(t)
		one.run(t, hosts.KelpPath+" certificate rotate-ca; "+hosts.KelpPath+" secrets-encrypt rotate")
		three.start(t)
		three.kubectl(t, "get", "secrets", "-A")
	})
	checkRejoin := func(t *testing.T, archive string) {
		one.stopKelp(t)
		one.restoreMachine(t, archive)
		one.run(t, "systemctl start --no-block kelp")
		hosts.Eventually(t, 3*soon, "the old data is in a backup directory", func(ctx context.Context) error {
			_, err := one.Shell(ctx, "ls -d "+dataDir+"/server/db/*.before-rejoin-*")
			return err
		})
		two.awaitVoters(t, 4*soon, 3, 0)
		l.awaitWrites(t, soon)
		l.checkWrites(t, two.client(t))
		one.awaitVoters(t, soon, 3, 0)
	}
	t.Run("first server is restored from before the others", func(t *testing.T) { checkRejoin(t, "/root/alone.tgz") })
	t.Run("first server is restored as the only voter", func(t *testing.T) { checkRejoin(t, "/root/only-voter.tgz") })
}

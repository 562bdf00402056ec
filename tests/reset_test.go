//go:build e2e

package tests

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
)

// After the loss of two of three servers, a reset makes the third the only etcd member, without
// loss of data. The others move their data to a backup directory and rejoin when they start, also
// the first server. The same happens after a snapshot is restored on one of them.
func TestLostMajority(t *testing.T) {
	needHosts(t, 3)
	one := ownServer(t, specNamed("reset-one"), "")
	one.start(t)
	one.checkError(t, "kelp is running", "server", "--cluster-reset")
	two := ownHost(t, specNamed("reset-two"), "server", serverConfig(one, one.serverToken(t)))
	three := ownHost(t, specNamed("reset-three"), "server", serverConfig(one, one.serverToken(t)))
	two.start(t)
	three.start(t)
	one.awaitVoters(t, 3*soon, 3, 0)
	one.kubectl(t, "create", "configmap", "early")
	file := one.saveSnapshot(t, "early")
	one.run(t, "cp "+file+" /root/early.snapshot.zst")
	one.kubectl(t, "create", "configmap", "late")
	all := []*server{one, two, three}

	three.stopKelp(t)
	three.checkError(t, "has a leader", "server", "--cluster-reset")
	one.kubectl(t, "create", "configmap", "latest")
	one.stopKelp(t) // now etcd has no majority
	if out := two.run(t, hosts.KelpPath+" snapshot save --name=alone 2>&1"); !strings.Contains(out, "no quorum") || !strings.Contains(out, "/alone-reset-two-") {
		t.Errorf("without a majority, kelp snapshot save printed\n%s", out)
	}
	three.checkError(t, "has newer data", "server", "--cluster-reset")
	// A server with older data runs during the reset, and tries to connect.
	two.stopKelp(t)
	three.run(t, "systemctl start --no-block kelp")
	hosts.Eventually(t, soon, "etcd runs on "+three.Name, func(ctx context.Context) error {
		_, err := three.Run(ctx, "sh", "-c", "ss -Hltn sport = :2380 | grep -q .")
		return err
	})
	two.runCommands(t, "backup.md", "reset", nil)
	hosts.Eventually(t, 2*soon, "the reset server accepts writes", func(ctx context.Context) error {
		_, err := two.Kubectl(ctx, "annotate", "--overwrite", "configmap/latest", "example.test/written=alone")
		return err
	})
	for _, name := range []string{"early", "late", "latest"} {
		if !two.hasConfigMap(t, name) {
			t.Errorf("the reset server has lost ConfigMap %s", name)
		}
	}
	two.awaitSnapshotObject(t, "before-reset")
	one.run(t, "systemctl start --no-block kelp")
	two.awaitVoters(t, 4*soon, 3, 0)
	two.run(t, "systemctl set-environment KELP_CLUSTER_RESET=true; systemctl stop kelp")
	two.start(t) // with the flag still set
	two.awaitLog(t, soon, "ignoring --cluster-reset")
	two.run(t, "systemctl unset-environment KELP_CLUSTER_RESET")
	for _, s := range []*server{one, three} {
		s.awaitVoters(t, 4*soon, 3, 0)
		if kept := s.run(t, "ls -d "+dataDir+"/server/db/etcd.before-rejoin-*"); !strings.Contains(kept, "before-rejoin") {
			t.Errorf("%s has no backup of its data: %q", s.Name, kept)
		}
		if !s.hasConfigMap(t, "latest") {
			t.Errorf("%s does not have the data of the cluster", s.Name)
		}
	}

	steps := recoveryCommands(t, "backup.md", "three")
	for _, s := range all {
		s.run(t, steps[0])
	}
	one.run(t, strings.ReplaceAll(steps[1], "$SNAPSHOT", "/root/early.snapshot.zst"))
	// The other two start first, as a majority of the old cluster.
	two.run(t, "systemctl start --no-block kelp")
	three.run(t, "systemctl start --no-block kelp")
	hosts.Eventually(t, 4*soon, "the API of the old cluster responds", func(ctx context.Context) error {
		_, err := two.Kubectl(ctx, "get", "configmap", "late")
		return err
	})
	one.run(t, steps[2])
	for _, s := range all {
		s.awaitVoters(t, 4*soon, 3, 0)
		if !s.hasConfigMap(t, "early") || s.hasConfigMap(t, "late") {
			t.Errorf("%s does not have the restored data", s.Name)
		}
	}
	for _, name := range []string{"reset-one", "reset-two", "reset-three"} {
		one.awaitNode(t, name, ready)
	}
	fmt.Fprintln(t.Output(), one.run(t, hosts.KelpPath+" etcd members"))
	if !t.Run("restore on a server that joined, twice", func(t *testing.T) { restoreTwice(t, three, one, two) }) {
		return // further restarts would push the cause out of the logs that are printed
	}
	t.Run("reset a server that joined", func(t *testing.T) { resetAndRestart(t, three, one, two) })
}

// restoreTwice restores a snapshot on a server that had joined another one, and does so again. Each
// time all servers form one cluster with the restored data.
func restoreTwice(t *testing.T, restored *server, others ...*server) {
	for _, name := range []string{"first", "second"} {
		restored.kubectl(t, "create", "configmap", "before-"+name)
		file := restored.saveSnapshot(t, name)
		restored.kubectl(t, "create", "configmap", "after-"+name)
		for _, s := range append(others, restored) {
			s.stopKelp(t)
		}
		restored.run(t, hosts.KelpPath+" snapshot restore "+file)
		restored.start(t)
		for _, s := range others {
			s.run(t, "systemctl start --no-block kelp")
		}
		for _, s := range append(others, restored) {
			s.awaitVoters(t, 4*soon, 3, 0)
			if !s.hasConfigMap(t, "before-"+name) || s.hasConfigMap(t, "after-"+name) {
				t.Errorf("%s does not have the data of the %s restore", s.Name, name)
			}
		}
	}
}

// resetAndRestart resets the cluster to a server that had joined another one, and restarts it while
// that is stopped.
func resetAndRestart(t *testing.T, left *server, others ...*server) {
	for _, s := range append(others, left) {
		s.stopKelp(t)
	}
	left.run(t, "systemctl set-environment KELP_CLUSTER_RESET=true")
	left.start(t)
	left.run(t, "systemctl unset-environment KELP_CLUSTER_RESET")
	left.stopKelp(t)
	left.start(t)
	left.kubectl(t, "create", "configmap", "alone")
	left.awaitVoters(t, soon, 1, 0)
	for _, s := range others {
		s.run(t, "systemctl start --no-block kelp")
	}
	for _, s := range others {
		s.awaitVoters(t, 4*soon, 3, 0)
		if !s.hasConfigMap(t, "alone") {
			t.Errorf("%s does not have the data that was written while it was stopped", s.Name)
		}
	}
}

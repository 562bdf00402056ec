//go:build e2e && release

package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// olderReleaseVariable names the commit of a release with format 6, such as 25cc76f. It is not set by default,
// because each release takes a build of its own.
const olderReleaseVariable = "KELP_OLDER_RELEASE"

// Three servers and an agent before format 7 are not upgraded node by node, and the attempts lose nothing. They
// start with this version when all were stopped together.
func TestReleaseBeforeFormat7IsRefused(t *testing.T) {
	older := release{format: 6, commit: os.Getenv(olderReleaseVariable)}
	if older.commit == "" {
		t.Skip("set " + olderReleaseVariable + " to run this scenario")
	}
	scenario.NeedThreeServers(t)
	servers, agent := threeOldServers(t, older)
	all := append(servers, agent)
	one := servers[0]
	data := storeOldData(t, one, servers[1], agent)
	l := scenario.StartLedger(t, one.ClientThrough(t, agent))
	l.AwaitWrites(t, scenario.Soon)
	pids := map[string]string{}
	for _, s := range all {
		pids[s.Name] = s.PID(t)
	}

	checkUpgradeIsRefused(t, one, "--cluster", newKelp)
	checkUpgradeIsRefused(t, one, newKelp)
	checkUpgradeIsRefused(t, agent, newKelp)
	checkRunning(t, oldKelp, all...)
	for _, s := range all {
		awaitFormat(t, s, older.format)
		if s.PID(t) != pids[s.Name] {
			t.Errorf("a refused upgrade has restarted kelp on %s", s.Name)
		}
	}
	l.AwaitWrites(t, scenario.Soon)
	l.Stop()
	l.CheckWrites(t, servers[2].Client(t))
	data.check(t, one, "refused")

	for _, s := range slices.Backward(all) { // the leader is the last
		killAll(t, s)
		replaceKelp(t, s, newKelp)
	}
	for _, s := range servers {
		s.MustShell(t, "systemctl start --no-block kelp")
	}
	checkRunning(t, newKelp, servers...)
	one.AwaitVoters(t, 3*scenario.Soon, 3, 0)
	agent.MustStartKelp(t)
	one.AwaitNode(t, agent.Name, scenario.Joined)
	l.CheckWrites(t, servers[2].Client(t))
	data.check(t, one, newNamespace)
	awaitMigrated(t, one)
}

// checkUpgradeIsRefused checks that kelp upgrade fails, and names both ways for an older cluster.
func checkUpgradeIsRefused(t *testing.T, s *scenario.Server, args ...string) {
	t.Helper()
	out, _ := s.Upgrade(t, args...)
	if out.Code == 0 {
		t.Fatalf("kelp upgrade %s on %s has succeeded: %+v", strings.Join(args, " "), s.Name, out)
	}
	expectIn(t, out.Stdout+out.Stderr, "only from format 7", "da8414d7", "kelp-killall.sh")
}

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

var databaseClaims = []string{"shop/data-postgres-0", "shop/data-sqlite-0"}

// After a power cut of the primary or the standby at any moment, kelp node lost gives intact databases with
// all that was reported as copied. KELP_POWER_SEED chooses other moments, and KELP_POWER_CUTS their number.
func TestStandbyPowerCuts(t *testing.T) {
	scenario.NeedHosts(t, 2)
	c := &powerTest{t: t, random: rand.New(rand.NewPCG(numberFrom(t, "KELP_POWER_SEED", 1), 0))}
	c.server = c.boot("cut-standby", "server", noticeSoon)
	s := c.server
	s.MustMountBtrfs(t)
	s.MustStartKelp(t)
	c.agent = c.boot("cut-primary", "agent", scenario.AgentConfig(s, s.AgentToken(t)))
	c.agent.MustMountBtrfs(t)
	c.agent.MustStartKelp(t)
	s.ImportStandIns(t, scenario.PostgresImage, scenario.SQLiteImage)
	s.MakeNamespace(t, "shop")
	s.MustKubectl(t, "cordon", s.Name)
	deployDatabases(t, s, 1)
	marks := []string{"first"}
	markDatabases(t, s, marks[0])
	s.MustKubectl(t, "uncordon", s.Name)
	s.MustKubectl(t, "-n", "shop", "annotate", "pvc", "--all", "kelp.io/standby=manual")
	s.AwaitCopied(t, databaseClaims...)
	c.agent.MustShell(t, "systemctl disable -q kelp")
	for _, h := range []*scenario.Server{s, c.agent} {
		h.MustShell(t, "sync -f "+scenario.DataDir)
	}

	for round := range numberFrom(t, "KELP_POWER_CUTS", 4) {
		marks = append(marks, fmt.Sprint("round-", round))
		markDatabases(t, s, marks[len(marks)-1])
		s.AwaitCopied(t, databaseClaims...)
		c.cutDuringCopy(t, []*scenario.Server{c.agent, s}[round%2])
		hosts.Eventually(t, afterCut, "the node is declared lost", func(ctx context.Context) error {
			_, err := s.Shell(ctx, "kelp node lost --yes "+c.agent.Name)
			return err
		})
		checkDatabases(t, s, strings.Join(marks, " "))
		if t.Failed() {
			return
		}
		t.Logf("round %d has passed", round)
		c.returnToAgent(t)
	}
}

// cutDuringCopy cuts the power of a machine. The agent stays away afterwards, so no later copy can mend anything.
func (c *powerTest) cutDuringCopy(t *testing.T, victim *scenario.Server) {
	const state = scenario.DataDir + "/storage/.standby/receive/*/pair.json"
	c.server.MustShell(t, "touch /run/before")
	switch c.random.IntN(4) {
	case 0:
		c.awaitMoment(t, c.agent, "pgrep -x btrfs", "true")
	case 1:
		c.awaitMoment(t, c.server, "find "+state+" -newer /run/before | grep -q .")
	default:
		c.awaitMoment(t, c.server, "pgrep -x btrfs")
	}
	t.Logf("%s loses its power", victim.Name)
	unplug(t, c.agent)
	c.cut(t, victim)
	unplug(t, c.agent)
}

// returnToAgent gives the claims the data that the agent has kept.
func (c *powerTest) returnToAgent(t *testing.T) {
	if err := scenario.Env.Lab.Reconnect(t.Context(), c.agent.Host); err != nil {
		t.Fatal(err)
	}
	c.agent.MustShell(t, "systemctl restart kelp")
	c.server.AwaitOutputWithin(t, afterCut, "kelp kubectl get node "+c.agent.Name+" -o 'jsonpath=taints:{.spec.taints}:'", "taints::")
	c.server.MustShell(t, "echo "+strings.Join(databaseClaims, " ")+" | xargs -n1 -P2 kelp volume undelete; kelp volume purge --yes")
}

//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/tests/internal/pgtest"
	"github.com/kelp-project/kelp/tests/internal/scenario"
	"github.com/kelp-project/kelp/tests/internal/website"
)

// careless is the cluster of a user who sets nothing, and what the test knows about it.
type careless struct {
	servers   []*scenario.Server // that still exist
	home      *scenario.Server   // has the database
	destroyed string             // the name of a server, or ""
	culprits  []culprit          // the bad neighbours so far
	site      website.Site
	manifests struct{ site, database string }

	writer   pgtest.Writer
	visitors map[*scenario.Server]*website.Visitor
	hangUp   map[*scenario.Server]context.CancelFunc // ends the client of the database on a server
	saved    time.Time                               // when the user's only snapshot began
	forgiven sets.Set[string]                        // rows that were destroyed before they had a backup

	// lastBackup is set if the current step destroys the data. The rows since then may be lost.
	lastBackup time.Time
	commanded  bool     // the current step has had its command
	done       []string // the steps and commands so far
}

// carelessStep is a mistake or a fault, with the recovery from it.
type carelessStep struct {
	name string
	run  func(*careless, *testing.T)
}

const destroyStep = "destroy-server"

// carelessSteps has lists of steps that stay together in each order.
var carelessSteps = [][]carelessStep{
	{{name: "update", run: (*careless).update}},
	{{name: "delete-pods", run: (*careless).deletePods}},
	{{name: "prune", run: (*careless).pruneAndRevert}},
	{{name: "delete-namespace", run: (*careless).deleteNamespace}},
	{{name: "drop-table", run: (*careless).dropTable}},
	{{name: "space", run: fillsSpace.moveIn}},
	{{name: "inodes", run: fillsInodes.moveIn}},
	{{name: "processes", run: startsProcesses.moveIn}},
	{{name: "log", run: floodsLog.moveIn}},
	{{name: "object", run: (*careless).rewriteObject}},
	// After an eviction for memory, the kubelet admits no pod without requests for five minutes, or until it restarts.
	{{name: "memory", run: leaksMemory.moveIn}, {name: "reboot", run: (*careless).reboot}},
	{{name: destroyStep, run: (*careless).destroyServer}},
}

// A user without settings makes each common mistake, and runs at most one command after it. No confirmed
// row is lost unless the data itself was destroyed, and the database never serves from an empty volume.
// KELP_CARELESS_SEED selects the order and the database's server, KELP_CARELESS_SERVERS is 1 or 3, and
// KELP_CARELESS_STEPS names some steps.
func TestCarelessUser(t *testing.T) {
	seed, servers := numberFrom(t, "KELP_CARELESS_SEED", 1), int(numberFrom(t, "KELP_CARELESS_SERVERS", 1))
	switch servers {
	case 1:
		scenario.NeedHosts(t, 1)
	case 3:
		scenario.NeedThreeServers(t)
	default:
		t.Fatalf("KELP_CARELESS_SERVERS is %d, want 1 or 3", servers)
	}
	random := rand.New(rand.NewPCG(seed, 0))
	steps := drawCarelessSteps(t, random, servers)
	home := random.IntN(servers)
	// This name keeps the logs of runs apart.
	t.Run(fmt.Sprintf("seed-%d-on-%d", seed, servers), func(t *testing.T) {
		c := &careless{forgiven: sets.New[string]()}
		t.Cleanup(func() {
			t.Logf("make test-careless SEED=%d SERVERS=%d did this:\n%s", seed, servers, strings.Join(c.done, "\n"))
		})
		c.startServers(t, servers)
		c.openShop(t, c.servers[home])
		for _, step := range steps {
			if !t.Run(step.name, func(t *testing.T) { c.take(t, step) }) {
				return
			}
		}
	})
}

// drawCarelessSteps returns the steps in their order. A choice of steps keeps the order of the whole sequence.
func drawCarelessSteps(t *testing.T, random *rand.Rand, servers int) (steps []carelessStep) {
	for _, i := range random.Perm(len(carelessSteps)) {
		steps = append(steps, carelessSteps[i]...)
	}
	if servers == 1 {
		steps = slices.DeleteFunc(steps, func(s carelessStep) bool { return s.name == destroyStep })
	}
	var names []string
	for _, s := range steps {
		names = append(names, s.name)
	}
	t.Logf("the whole sequence is: %s", strings.Join(names, " "))
	chosen := strings.Fields(strings.ReplaceAll(os.Getenv("KELP_CARELESS_STEPS"), ",", " "))
	for _, name := range chosen {
		if !slices.Contains(names, name) {
			t.Fatalf("it has no step %q", name)
		}
	}
	return slices.DeleteFunc(steps, func(s carelessStep) bool { return len(chosen) > 0 && !slices.Contains(chosen, s.name) })
}

// take runs a step, and checks that the shop works again and has its rows.
func (c *careless) take(t *testing.T, step carelessStep) {
	c.log(t, "%s, with the database on %s", step.name, c.home.Name)
	c.commanded, c.lastBackup = false, time.Time{}
	defer func() {
		c.checkNeverEmpty(t) // also explains a step that has ended early
		if t.Failed() {
			c.logDoctor(t)
		}
	}()
	step.run(c, t)
	c.awaitShop(t)
	c.checkRows(t)
}

// admin returns the server on which the user works.
func (c *careless) admin() *scenario.Server { return c.servers[0] }

// command runs the only command with which the user recovers from a step. It gets one attempt.
func (c *careless) command(t *testing.T, command string) {
	t.Helper()
	if c.commanded {
		t.Fatalf("the step needs a second command: %s", command)
	}
	c.commanded = true
	c.log(t, "    the user runs: %s", command)
	ctx, cancel := context.WithTimeout(t.Context(), 4*scenario.VolumesBack)
	defer cancel()
	out, err := c.admin().Shell(ctx, command+" 2>&1")
	if err != nil {
		t.Fatalf("the user's one command has failed: %v", err)
	}
	t.Log(out)
}

func (c *careless) log(t *testing.T, format string, args ...any) {
	t.Helper()
	line := time.Now().Format(time.TimeOnly) + " " + fmt.Sprintf(format, args...)
	c.done = append(c.done, line)
	t.Log(line)
}

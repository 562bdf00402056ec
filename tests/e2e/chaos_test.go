//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/pgtest"
	"github.com/kelp-project/kelp/tests/internal/scenario"
	"github.com/kelp-project/kelp/tests/internal/website"
)

// chaos is a cluster under random faults, and what the test knows about it.
type chaos struct {
	random   *rand.Rand
	servers  []*scenario.Server
	spare    []*scenario.Server // hosts that can join
	agent    *scenario.Server
	writer   *chaosWriter
	volume   chaosVolume
	orders   *scenario.Orders
	pair     pgtest.Volume // of the orders, before the current fault
	visitors []*website.Visitor
	drills   int      // how many have started
	done     []string // the steps so far

	down      *scenario.Server // the server that is stopped or disconnected, if any
	bringBack func(*testing.T)
	snapshot  *chaosSnapshot
	backups   map[*scenario.Server]bool // servers that have a backup of their machine
}

// A random sequence of faults and operations loses no acknowledged write, gives no visitor the page of
// another site, and needs no operator afterwards. KELP_CHAOS_SEED selects the sequence, and
// KELP_CHAOS_STEPS the number of its random steps. KELP_CHAOS_FAULTS more let a server half work.
func TestChaos(t *testing.T) {
	seed, count := numberFrom(t, "KELP_CHAOS_SEED", 1), numberFrom(t, "KELP_CHAOS_STEPS", 2)
	scenario.NeedThreeServers(t)
	c := newChaos(t, seed)
	t.Cleanup(func() { t.Logf("seed %d, steps:\n%s", seed, strings.Join(c.done, "\n")) })
	for _, choose := range c.plan(t, count, numberFrom(t, "KELP_CHAOS_FAULTS", 2)) {
		step := choose()
		target := pick(c, step.targets)
		c.log("%s: %s", target.Name, step.name)
		t.Log(c.done[len(c.done)-1]) // at once, for a run that takes long
		step.run(t, target)
	}
	c.log("check the cluster")
	c.heal(t)
	c.checkOneCluster(t)
	c.checkRecords(t, c.servers[0])
	c.log("the database has lost %d of %d rows to a trash", c.orders.Check(t, c.servers[0]), len(c.orders.Rows()))
	c.checkFloating(t)
	c.awaitSites(t)
}

// plan returns a function for each step of the sequence, which chooses it when its turn has come. Among
// the random steps, each step for the volume occurs once for every ten of them, rounded up.
func (c *chaos) plan(t *testing.T, count, halfBroken uint64) (plan []func() chaosStep) {
	for range count {
		plan = append(plan, func() chaosStep {
			return pick(c, slices.DeleteFunc(c.steps(), func(s chaosStep) bool { return !s.possible }))
		})
	}
	for range halfBroken {
		plan = append(plan, func() chaosStep { return pick(c, c.faultSteps(c.pairOfOrders(t))) })
	}
	for range (count + 9) / 10 {
		for i := range c.volumeSteps() {
			plan = append(plan, func() chaosStep { return c.volumeSteps()[i] })
		}
	}
	c.random.Shuffle(len(plan), func(i, j int) { plan[i], plan[j] = plan[j], plan[i] })
	return plan
}

func (c *chaos) log(format string, args ...any) {
	c.done = append(c.done, time.Now().Format(time.TimeOnly)+" "+fmt.Sprintf(format, args...))
}

func numberFrom(t *testing.T, variable string, otherwise uint64) uint64 {
	text := os.Getenv(variable)
	if text == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}

func pick[T any](c *chaos, from []T) T { return from[c.random.IntN(len(from))] }

// newChaos starts three servers, and an agent with two volumes. One of them and the API have a writer.
// So has a database on the servers.
func newChaos(t *testing.T, seed uint64) *chaos {
	one := scenario.OwnServer(t, scenario.SpecNamed("chaos-1"), scenario.WithGateway+"disable: [helm, metrics-server]\n"+withChaosAddresses)
	c := &chaos{random: rand.New(rand.NewPCG(seed, 0)), servers: []*scenario.Server{one}, backups: map[*scenario.Server]bool{}}
	one.MustStartKelp(t)
	c.agent = scenario.OwnHost(t, scenario.SpecNamed("chaos-agent"), "agent", scenario.AgentConfig(one, one.AgentToken(t)))
	for i := range 3 {
		c.spare = append(c.spare, scenario.OwnHost(t, scenario.SpecNamed(fmt.Sprintf("chaos-%d", i+2)), "server", scenario.ServerConfig(one, one.ServerToken(t))))
	}
	for _, s := range slices.Concat(c.spare, []*scenario.Server{one, c.agent}) { // as packaged
		s.MustMountBtrfs(t)
		s.MustShell(t, "sed -i s/^Restart=no/Restart=always/ /etc/systemd/system/kelp.service; systemctl daemon-reload; systemctl enable -q kelp")
	}
	c.orders = one.StartOrders(t, one.Name, slices.Concat(c.spare, []*scenario.Server{one, c.agent})...)
	c.agent.MustStartKelp(t)
	one.MakeNamespace(t, "keep")
	one.Apply(t, strings.Replace(fmt.Sprintf(scenario.PodWithVolume, "db"), "  containers:", "  nodeSelector: {kubernetes.io/hostname: chaos-agent}\n  containers:", 1))
	one.Apply(t, chaosService)
	one.AwaitPod(t, "keep", "app=db", scenario.PodUp)
	one.Apply(t, recordsWriter)
	c.volume = chaosVolume{node: c.agent, undone: map[string]bool{}}
	one.MustKubectl(t, "-n", "keep", "exec", "db", "--", "sh", "-c", "echo precious >/data/file")
	c.writer = startChaosWriter(t, one.ClientThrough(t, c.agent))
	c.awaitRecord(t)
	c.startVisitors(t)
	c.backUp(t, one)
	c.join(t, c.spare[0])
	c.join(t, c.spare[0])
	return c
}

// heal ends the fault, and waits until all servers are reachable etcd members.
func (c *chaos) heal(t *testing.T) {
	if c.down != nil {
		c.bringBack(t)
		c.down = nil
	}
	for _, s := range c.servers {
		hosts.Eventually(t, 6*scenario.Soon, s.Name+" is ready and reaches all etcd members", func(ctx context.Context) error {
			if _, err := s.Run(ctx, hosts.KelpPath, "status", "--wait", "--timeout=5s"); err != nil {
				return err
			}
			members, err := s.EtcdMembers(ctx)
			voters := len(slices.DeleteFunc(slices.Clone(members), func(m scenario.EtcdMember) bool { return m.Learner }))
			if err == nil && (len(members) != len(c.servers) || len(members) > 2 && voters != 3 || slices.ContainsFunc(members, func(m scenario.EtcdMember) bool { return !m.Reachable })) {
				err = fmt.Errorf("the members are %+v", members)
			}
			return err
		})
	}
}

// checkOneCluster checks that all servers have every write, that all is ready, and the volume.
func (c *chaos) checkOneCluster(t *testing.T) {
	c.writer.awaitWrite(t)
	want := fmt.Sprintf("%d servers, 1 agent, all ready", len(c.servers))
	for _, s := range c.servers {
		c.writer.check(t, s)
		hosts.Eventually(t, 4*scenario.Soon, "the status on "+s.Name+" is "+want, func(ctx context.Context) error {
			out, err := s.Run(ctx, hosts.KelpPath, "status")
			if err == nil && !strings.Contains(out, want) {
				err = errors.New(out)
			}
			return err
		})
	}
	hosts.Eventually(t, scenario.PodUp, "the pod reads its volume", func(ctx context.Context) error {
		out, err := c.servers[0].Kubectl(ctx, "-n", "keep", "exec", "db", "--", "cat", "/data/file")
		if err == nil && strings.TrimSpace(out) != "precious" {
			err = fmt.Errorf("the file contains %q", out)
		}
		return err
	})
}

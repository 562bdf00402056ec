//go:build e2e

package tests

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

	"github.com/kelp-project/kelp/tests/hosts"
	"github.com/kelp-project/kelp/tests/scenario"
)

// chaos is a cluster under random faults, and what the test knows about it.
type chaos struct {
	random  *rand.Rand
	servers []*scenario.Server
	spare   []*scenario.Server // hosts that can join
	agent   *scenario.Server
	writer  *chaosWriter

	down      *scenario.Server // the server that is stopped or disconnected, if any
	bringBack func(*testing.T)
	snapshot  *chaosSnapshot
	backups   map[*scenario.Server]bool // servers that have a backup of their machine
}

// A random sequence of faults and operations loses no acknowledged write, and needs no operator
// afterwards. KELP_CHAOS_SEED selects the sequence, and KELP_CHAOS_STEPS its length.
func TestChaos(t *testing.T) {
	seed, count := numberFrom(t, "KELP_CHAOS_SEED", 1), numberFrom(t, "KELP_CHAOS_STEPS", 5)
	scenario.NeedHosts(t, 5)
	c := newChaos(t, seed)
	var done []string
	t.Cleanup(func() { t.Logf("seed %d, steps:\n%s", seed, strings.Join(done, "\n")) })
	for range count {
		possible := slices.DeleteFunc(c.steps(), func(s chaosStep) bool { return !s.possible })
		step := pick(c, possible)
		target := pick(c, step.targets)
		done = append(done, fmt.Sprintf("%s %s: %s", time.Now().Format(time.TimeOnly), target.Name, step.name))
		step.run(t, target)
	}
	c.heal(t)
	c.checkOneCluster(t)
	c.checkFloating(t)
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

// newChaos starts three servers, and an agent with a writer and a volume.
func newChaos(t *testing.T, seed uint64) *chaos {
	one := scenario.OwnServer(t, scenario.SpecNamed("chaos-1"), "disable: [helm, metrics-server]\n"+withChaosAddresses)
	c := &chaos{random: rand.New(rand.NewPCG(seed, 0)), servers: []*scenario.Server{one}, backups: map[*scenario.Server]bool{}}
	one.MustStartKelp(t)
	c.agent = scenario.OwnHost(t, scenario.SpecNamed("chaos-agent"), "agent", scenario.AgentConfig(one, one.AgentToken(t)))
	for i := range 3 {
		c.spare = append(c.spare, scenario.OwnHost(t, scenario.SpecNamed(fmt.Sprintf("chaos-%d", i+2)), "server", scenario.ServerConfig(one, one.ServerToken(t))))
	}
	for _, s := range slices.Concat(c.spare, []*scenario.Server{one, c.agent}) { // as packaged
		s.MustShell(t, "sed -i s/^Restart=no/Restart=always/ /etc/systemd/system/kelp.service; systemctl daemon-reload; systemctl enable -q kelp")
	}
	c.agent.MustStartKelp(t)
	one.MakeNamespace(t, "keep")
	one.Apply(t, strings.Replace(fmt.Sprintf(scenario.PodWithVolume, "db"), "  containers:", "  nodeSelector: {kubernetes.io/hostname: chaos-agent}\n  containers:", 1))
	one.Apply(t, chaosService)
	one.AwaitPod(t, "keep", "app=db", scenario.PodUp)
	one.MustKubectl(t, "-n", "keep", "exec", "db", "--", "sh", "-c", "echo precious >/data/file")
	c.writer = startChaosWriter(t, one.ClientThrough(t, c.agent))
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

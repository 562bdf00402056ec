//go:build e2e

package e2e

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// slowFor is longer than all startup timeouts of Kubernetes: some post-start hooks of the API
// server exit the process after a minute.
const slowFor = 75 * time.Second

// With a very slow disk and processor, the first start takes minutes, but kelp does not restart.
func TestSlowMachineStartsInOneProcess(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("slow"), "")
	disk := s.MountDisk(t, scenario.DataDir+"/server/db", "400M")
	if err := errors.Join(s.Throttle(disk, 20_000), s.LimitCPU(30)); err != nil {
		t.Fatal(err)
	}
	started := time.Now()
	s.MustShell(t, "systemctl start --no-block kelp")
	scenario.WaitUntilElapsed(t, started, slowFor)
	pid := s.PID(t)
	if st, err := s.Component(t.Context(), "apiserver"); err != nil || st.State == "ready" {
		t.Errorf("the API server is ready, so the machine is not slow enough for this test: %+v, %v", st, err)
	}
	if err := errors.Join(s.Throttle(disk, 0), s.LimitCPU(0)); err != nil {
		t.Fatal(err)
	}
	s.AwaitComponent(t, "kubelet")
	if now := s.PID(t); now != pid || s.KelpStarts(t) != 1 {
		t.Errorf("kelp restarted: the process was %s and is %s, with %d starts", pid, now, s.KelpStarts(t))
	}
}

// serversLackCPUTime limits the processor time of all servers so much that the API is unhealthy and
// leases expire repeatedly.
func (c *haCluster) serversLackCPUTime(t *testing.T) {
	before := c.pids(t)
	limit := func(percent int) {
		t.Helper()
		for _, s := range c.servers {
			if err := s.LimitCPU(percent); err != nil {
				t.Fatal(err)
			}
		}
	}
	started := time.Now()
	limit(4)
	scenario.WaitUntilElapsed(t, started, slowFor)
	limit(0)
	c.ledger.AwaitWrites(t, 4*scenario.Soon)
	for _, s := range c.servers {
		s.AwaitVoters(t, 3*scenario.Soon, 3, 0)
		s.AwaitComponent(t, "controller-manager")
	}
	if diff := cmp.Diff(before, c.pids(t)); diff != "" {
		t.Errorf("kelp restarted (-before +after): %s", diff)
	}
}

//go:build e2e

package tests

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/tests/hosts"
)

// slowFor is longer than all startup timeouts of Kubernetes: some post-start hooks of the API
// server exit the process after a minute.
const slowFor = 75 * time.Second

// waitUntilElapsed waits until a duration has passed since then. It is for tests that nothing
// happens for this long.
func waitUntilElapsed(t *testing.T, since time.Time, d time.Duration) {
	t.Helper()
	hosts.Eventually(t, d+soon, "enough time has passed", func(context.Context) error {
		if time.Since(since) < d {
			return errors.New("not yet")
		}
		return nil
	})
}

// With a very slow disk and processor, the first start takes minutes, but kelp does not restart.
func TestSlowMachineStartsInOneProcess(t *testing.T) {
	needHosts(t, 1)
	s := ownServer(t, specNamed("slow"), "")
	disk := s.mountDisk(t, dataDir+"/server/db", "400M")
	if err := errors.Join(s.Throttle(disk, 20_000), s.LimitCPU(30)); err != nil {
		t.Fatal(err)
	}
	started := time.Now()
	s.run(t, "systemctl start --no-block kelp")
	waitUntilElapsed(t, started, slowFor)
	pid := s.pid(t)
	if st, err := s.component(t.Context(), "apiserver"); err != nil || st.State == "ready" {
		t.Errorf("the API server is ready, so the machine is not slow enough for this test: %+v, %v", st, err)
	}
	if err := errors.Join(s.Throttle(disk, 0), s.LimitCPU(0)); err != nil {
		t.Fatal(err)
	}
	s.awaitComponent(t, "kubelet")
	if now := s.pid(t); now != pid || s.kelpStarts(t) != 1 {
		t.Errorf("kelp restarted: the process was %s and is %s, with %d starts", pid, now, s.kelpStarts(t))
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
	waitUntilElapsed(t, started, slowFor)
	limit(0)
	c.ledger.awaitWrites(t, 4*soon)
	for _, s := range c.servers {
		s.awaitVoters(t, 3*soon, 3, 0)
		s.awaitComponent(t, "controller-manager")
	}
	if diff := cmp.Diff(before, c.pids(t)); diff != "" {
		t.Errorf("kelp restarted (-before +after): %s", diff)
	}
}

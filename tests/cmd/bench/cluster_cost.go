package main

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// measureClusterCost measures an idle cluster, writes to it, and the same cluster with 40 pods.
func (b *bench) measureClusterCost(ctx context.Context, c *hosts.Cluster, f *ClusterFigures) error {
	agent, servers, err := b.watchIdleCluster(ctx, c)
	if err != nil {
		return err
	}
	f.AgentUsage = agent.Daemons
	for _, u := range servers {
		f.Servers = f.Servers.plus(u.Daemons)
	}

	first := &subject{bench: b, system: kelp{}, host: c.Servers[0]}
	if err := first.apiReady(ctx); err != nil {
		return err
	}
	var own Figures
	if err := first.measureWrites(ctx, &own); err != nil {
		return err
	}
	f.WriteP50, f.WriteP99 = own.WriteP50, own.WriteP99
	if err := first.startPods(ctx, &own); err != nil {
		return err
	}
	f.FortyPodsCPU = own.FortyPodsCPU

	if err := pause(ctx, b.settle/2); err != nil {
		return err
	}
	agent, servers, err = b.watchIdleCluster(ctx, c)
	f.AgentWithPods = agent.all()
	for _, u := range servers {
		f.ServersWithPods = f.ServersWithPods.plus(u.all())
	}
	return err
}

func (b *bench) watchIdleCluster(ctx context.Context, c *hosts.Cluster) (agent IdleUsage, servers []IdleUsage, err error) {
	all := slices.Concat(c.Agents[:1], c.Servers)
	used := make([]IdleUsage, len(all))
	var watching errgroup.Group
	for i, h := range all {
		watching.Go(func() (err error) {
			m := &subject{bench: b, system: kelp{}, host: h}
			used[i], err = m.watchIdle(ctx)
			return err
		})
	}
	err = watching.Wait()
	return used[0], used[1:], err
}

// cpuTime returns the sum of all running hosts.
func (b *bench) cpuTime() (time.Duration, error) {
	var sum time.Duration
	for _, h := range b.lab.Hosts() {
		used, err := h.CPUTime()
		if err != nil {
			return 0, err
		}
		sum += used
	}
	return sum, nil
}

package observe

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// CollectApplications gathers the part of the doctor's evidence that is about sites and workloads.
func CollectApplications(ctx context.Context, cfg config.Config, limit time.Duration) (Evidence, error) {
	server, err := bundle.Installed(cfg.Paths())
	if err == nil && !server {
		return Evidence{}, hint.Wrap(errors.New("this machine is not a server"), "run this command on a server")
	}
	client, err := objects.Connect(cfg, true)
	if err != nil {
		return Evidence{}, err
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	e := Evidence{Now: time.Now(), Config: cfg, Server: true, Cluster: client.ListApplications(limited)}
	var running sync.WaitGroup
	running.Go(func() { e.Failover.Silent = SilentNodes(ctx, cfg, e.Cluster.Nodes) })
	e.Traffic = observeTraffic(ctx, cfg, client, e.Cluster)
	running.Wait()
	return e.WithoutLeaving(), nil
}

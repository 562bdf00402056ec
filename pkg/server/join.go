package server

import (
	"context"
	"sync"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/cluster/settings"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/process"
)

// Join makes this machine a server of the cluster that the configuration names. The machine must
// not belong to a cluster yet. Join stores the cluster's settings: load the configuration again
// before Run. It returns false without an error if ctx was cancelled before a server responded.
func Join(ctx context.Context, loaded config.Config, origins config.Origins) (joined bool, err error) {
	if err := checkRemoved(loaded); err != nil {
		return false, err
	}
	// Run checks the requirements of a server. So far this machine has only those of an agent.
	if _, err := preflight.Run(loaded, preflight.Agent); err != nil {
		return false, err
	}
	member, err := join.NewMember(loaded)
	if err != nil {
		return false, err
	}
	lock, err := datadir.Acquire(loaded.DataDir)
	if err != nil {
		return false, err
	}
	defer lock.Release()
	log.G(ctx).WithField("address", loaded.Server).Info("joining cluster as a server")
	var unpacking sync.WaitGroup
	epoch, err := member.JoinServers(ctx, func(cluster join.Cluster) (config.Config, error) {
		cfg, err := settings.Complete(loaded, cluster.Settings, origins)
		if err == nil {
			err = datastore.Check(cfg)
		}
		if err == nil && !cfg.Components.DisableAgent {
			// The other server may migrate its data first, which takes seconds.
			unpacking.Go(func() { unpackBinaries(ctx, cfg.Paths()) })
		}
		return cfg, err
	})
	if err == nil {
		_, err = datastore.Join(loaded, epoch, "join", time.Now())
	}
	if err != nil { // otherwise the start waits for the binaries
		unpacking.Wait()
	}
	if ctx.Err() != nil {
		return false, process.Cause(ctx)
	}
	return err == nil, err
}

// unpackBinaries unpacks the binaries of the node before the start needs them.
func unpackBinaries(ctx context.Context, paths config.Paths) {
	if err := node.UnpackBinaries(ctx, paths); err != nil && ctx.Err() == nil {
		log.G(ctx).WithError(err).Warn("failed to unpack binaries, retrying during the start")
	}
}

package cli

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/upgrade/installation"
	"github.com/kelp-project/kelp/pkg/version"
)

// enter checks for a pending upgrade before anything else. It ignores errors in the configuration,
// because it needs only the data directory.
func enter(c *cli.Context) bootguard.Result {
	cfg, _, _ := config.Load(loadOptions(c))
	result := bootguard.Boot(cfg.Paths().Upgrade, version.Version, func(r bootguard.Record) string {
		if stored := datastore.NewerEtcdData(cfg.Paths(), r.Etcd); stored.Members > 1 {
			return "etcd has raised the version of the cluster to " + stored.Version + ", which the previous version cannot join"
		}
		return ""
	})
	// After a rollback, the unit is still that of the other version.
	_ = installation.At(cfg.Paths()).RestoreFiles(c.Context, version.Version) // the confirmed start tries again, and logs
	return result
}

// guarded calls run. If an upgrade is pending and kelp is not ready in time, it stops run and
// executes the previous version.
func guarded(ctx context.Context, guard *bootguard.Guard, run func(context.Context) error) error {
	inner, stop := context.WithCancel(ctx)
	defer stop()
	var expired atomic.Bool
	defer guard.Watch(ctx, func() {
		expired.Store(true)
		stop()
	})()
	err := run(inner)
	if expired.Load() {
		return errors.Join(err, process.Reexec())
	}
	return err
}

package server

import (
	"context"
	"errors"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup/restore"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/cluster/rejoin"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
)

// Restore replaces the datastore of this server with a snapshot. kelp must not be running.
func Restore(ctx context.Context, cfg config.Config, file string, opts restore.Options) (r restore.Record, err error) {
	err = whileStopped(ctx, cfg, func() (err error) {
		tryToRecoverKeys(ctx, cfg)
		if r, err = restore.Run(ctx, cfg, file, withInputs(ctx, cfg, opts)); err != nil {
			return err
		}
		return forgetOldData(cfg.Paths())
	})
	return r, err
}

// whileStopped locks the data directory, makes it usable for this version and calls do.
func whileStopped(ctx context.Context, cfg config.Config, do func() error) error {
	if err := datadir.CheckFormat(cfg.Paths()); err != nil {
		return err
	}
	lock, err := datadir.Acquire(cfg.DataDir)
	if err != nil {
		return err
	}
	defer lock.Release()
	if err := datastore.FinishSwap(cfg.Paths()); err != nil {
		return err
	}
	if err := datastore.CheckReachable(cfg.Paths()); err != nil {
		return err
	}
	if !datastore.HasData(cfg) {
		if err := store.ForgetEpochs(cfg.Paths()); err != nil {
			return err
		}
	}
	if err := formats.MigrateDirectory(ctx, cfg); err != nil {
		return err
	}
	return do()
}

// forgetOldData removes what this server knew about newer data, after the operator has chosen its
// data with a restore or a reset.
func forgetOldData(paths config.Paths) error {
	return errors.Join(identity.Forget(paths), atomicfile.Remove(paths.Superseded))
}

// Recovery is what a server does with its data before it starts.
type Recovery struct {
	Restore string // the snapshot to restore, "" for none
	Reset   bool   // make this server the only etcd member

	options  *restore.Options
	finished bool // restoreFirst has replaced the data
}

func (r Recovery) plan(cfg config.Config) (restore.StartPlan, error) {
	markers, err := restore.ReadMarkers(cfg.Paths(), datastore.HasCluster(cfg))
	if err != nil {
		return restore.StartPlan{}, err
	}
	return restore.PlanStart(markers, restore.Flags{Restore: r.Restore, Reset: r.Reset})
}

// Restores reports whether the start restores a snapshot, as opposed to having a flag that is left over.
// It changes nothing.
func (r Recovery) Restores(cfg config.Config) bool {
	if r.Restore == "" {
		return false
	}
	plan, err := r.plan(cfg)
	return err != nil || plan.Action == restore.UseSnapshot // the restore reports the error
}

// run chooses the data with which this server starts.
func (r Recovery) run(ctx context.Context, cfg config.Config) error {
	if err := r.recover(ctx, cfg); err != nil {
		return err
	}
	if err := store.RecordEpoch(store.OwnerOf(cfg)); err != nil {
		log.G(ctx).WithError(err).Warn("failed to record restore generation, its snapshots are not pruned after the next restore")
	}
	return nil
}

// recover restores or resets. Otherwise, also if an earlier start has done that already, it compares
// this server's data with that of the other servers.
func (r Recovery) recover(ctx context.Context, cfg config.Config) error {
	if r.finished {
		return nil
	}
	peers := rejoin.NewPeers(cfg)
	plan, restored, err := r.begin(ctx, cfg, peers)
	if err != nil || restored {
		return err
	}
	if err := datastore.DowngradeEtcd(ctx, cfg); err != nil {
		return err
	}
	record, err := identity.Read(cfg.Paths())
	if err != nil {
		return err
	}
	if plan.Action == restore.ResetCluster {
		return resetCluster(ctx, cfg, record.Known)
	}
	return peers.Rejoin(ctx, record.Known)
}

// begin records the plan of this start, and carries it out if it is a restore.
func (r Recovery) begin(ctx context.Context, cfg config.Config, peers rejoin.Peers) (plan restore.StartPlan, restored bool, err error) {
	plan, err = r.plan(cfg)
	if err != nil {
		return plan, false, err
	}
	if err := peers.CheckCopy(ctx); err != nil {
		return plan, false, err
	}
	if err := plan.Record(ctx, cfg.Paths()); err != nil || plan.Action != restore.UseSnapshot {
		return plan, false, err
	}
	process.NotifyStatus("restoring snapshot")
	restored, err = plan.Restore(ctx, cfg, withInputs(ctx, cfg, *r.options))
	if err != nil || !restored {
		return plan, false, err
	}
	return plan, true, forgetOldData(cfg.Paths())
}

func resetCluster(ctx context.Context, cfg config.Config, remembered fencing.Known) error {
	process.NotifyStatus("resetting cluster to this server")
	others, _, err := rejoin.Others(cfg, remembered)
	if err != nil {
		return err
	}
	if err := restore.Reset(ctx, restore.TargetOf(cfg), others); err != nil {
		return err
	}
	return forgetOldData(cfg.Paths())
}

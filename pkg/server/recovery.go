package server

import (
	"context"
	"errors"
	"path"
	"strings"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/fencing"
	"github.com/kelp-project/kelp/pkg/cluster/fencing/rejoin"
	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
)

// Restore replaces the datastore of this server with a snapshot. kelp must not be running.
func Restore(ctx context.Context, cfg config.Config, file string, opts backup.RestoreOptions) (r backup.RestoreRecord, err error) {
	err = whileStopped(ctx, cfg, func() (err error) {
		if r, err = backup.Restore(ctx, cfg, file, opts); err != nil {
			return err
		}
		return forgetOldData(cfg.Paths())
	})
	return r, err
}

// whileStopped locks the data directory, makes it usable for this version and calls do.
func whileStopped(ctx context.Context, cfg config.Config, do func() error) error {
	if err := formats.Check(cfg.Paths()); err != nil {
		return err
	}
	lock, err := preflight.Acquire(cfg)
	if err != nil {
		return err
	}
	defer lock.Release()
	if err := datastore.FinishSwap(cfg.Paths()); err != nil {
		return err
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

	options  *backup.RestoreOptions
	finished bool // restoreFirst has called run
}

// run restores or resets. Otherwise, also if an earlier start has done that already, it compares
// this server's data with that of the other servers.
func (r Recovery) run(ctx context.Context, cfg config.Config) error {
	if r.finished {
		return nil
	}
	peers := rejoin.NewPeers(cfg)
	if err := peers.CheckCopy(ctx); err != nil {
		return err
	}
	record, err := identity.Read(cfg.Paths())
	if err != nil {
		return err
	}
	switch done, err := r.recover(ctx, cfg, record.Known); {
	case err != nil:
		return err
	case done:
		return forgetOldData(cfg.Paths())
	}
	return peers.Rejoin(ctx, record.Known)
}

// recover restores or resets, and reports whether it has changed the data.
func (r Recovery) recover(ctx context.Context, cfg config.Config, remembered fencing.Known) (done bool, err error) {
	switch {
	case r.Restore != "" && r.Reset:
		return false, errors.New("--restore and --cluster-reset are mutually exclusive: a restore resets the cluster, too")
	case r.Restore != "":
		process.NotifyStatus("restoring snapshot")
		return restoreOnce(ctx, cfg, *r.options)
	case r.Reset:
		process.NotifyStatus("resetting cluster to this server")
		others, _, err := rejoin.Others(cfg, remembered)
		if err != nil {
			return false, err
		}
		return backup.Reset(ctx, cfg, others)
	}
	return false, backup.FinishRecovery(cfg.Paths())
}

// restoreOnce restores a snapshot unless an earlier start has done so: the flag may be permanent,
// as in a systemd unit, and a second restore would discard newer data.
func restoreOnce(ctx context.Context, cfg config.Config, opts backup.RestoreOptions) (done bool, err error) {
	last, known, err := backup.LastRestore(cfg.Paths())
	if err != nil {
		return false, err
	}
	known = known && !last.Repeatable
	file := opts.Source
	// The newest snapshot of a folder is soon another one.
	restored := known && strings.HasPrefix(file, "s3://") && (last.Source == file || path.Base(last.File) == path.Base(file))
	if !restored {
		if file, err = backup.Fetch(ctx, cfg, file); err != nil {
			return false, err
		}
	}
	if known && !restored {
		if restored, err = last.WasRestored(cfg, file); err != nil {
			return false, err
		}
	}
	if restored {
		log.G(ctx).WithField("path", file).Warn("snapshot was already restored by an earlier start, ignoring --restore")
		return false, nil
	}
	r, err := backup.Restore(ctx, cfg, file, opts)
	if text := strings.TrimSpace(r.Report.String()); text != "" {
		log.G(ctx).WithField("output", text).Info("report of the restore")
	}
	return err == nil, err
}

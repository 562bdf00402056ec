package server

import (
	"context"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup/restore"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
)

// recoverKeys gives a server its lost CAs and keys back. It precedes the checks of a start, which need them.
func (r Recovery) recoverKeys(ctx context.Context, cfg config.Config) error {
	if pki.CheckKeys(cfg.Paths()) == nil || formats.CheckMigrated(cfg.Paths()) != nil { // the migration adds the keys that format 1 lacks
		return nil
	}
	return whileStopped(ctx, cfg, func() error {
		if r.Restores(cfg) {
			tryToRecoverKeys(ctx, cfg)
			return nil
		}
		return health.DataMismatch.Wrap(restore.RecoverKeys(ctx, cfg))
	})
}

// tryToRecoverKeys precedes a restore, which can otherwise use the keys in its snapshot.
func tryToRecoverKeys(ctx context.Context, cfg config.Config) {
	if err := restore.RecoverKeys(ctx, cfg); err != nil {
		log.G(ctx).WithError(err).Warn("failed to restore the keys of the current data")
	}
}

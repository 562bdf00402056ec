package server

import (
	"context"

	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/backup/restore"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node"
)

// Rehearse checks whether this version could start, while another one is running. It validates the
// configuration and the arguments of all components, and starts a datastore with a copy of the data
// in a snapshot.
func Rehearse(ctx context.Context, cfg config.Config, snapshot string) error {
	if err := checkBucketKeys(cfg); err != nil {
		return err
	}
	if _, _, err := check(ctx, cfg, nil, inspection{
		host: func(cfg config.Config) (preflight.Report, error) {
			return preflight.Report{}, preflight.CheckRestart(cfg, preflight.Server)
		},
		node: node.NewDryRun,
	}); err != nil {
		return err
	}
	if _, err := restore.Verify(ctx, restore.TargetOf(cfg), snapshot); err != nil {
		return err
	}
	return checkSitesStayOpen(ctx, cfg)
}

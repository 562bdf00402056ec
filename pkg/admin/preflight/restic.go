package preflight

import (
	"context"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
)

// checkRestic reports a machine that cannot do its part in the backups of volumes.
func checkRestic(cfg config.Config) []Finding {
	if !cfg.Snapshots.Volumes {
		return nil
	}
	p, err := restic.Find(context.Background(), cfg.Paths().Bin)
	if err != nil {
		return []Finding{warning("restic", "snapshots.volumes is set, but "+err.Error(), restic.InstallHint)}
	}
	return []Finding{good("restic", "restic "+p.Version+" backs up the volumes")}
}

package observe

import (
	"context"
	"slices"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

// observeDisks measures the disks of this machine. While kelp runs, it leaves the directory of backups to
// that process, and all disks if one hangs: a command that waits for a dead mount may be unable to exit.
func observeDisks(ctx context.Context, cfg config.Config, st *localapi.Status) []health.Problem {
	if st == nil {
		return disks.Survey(ctx, cfg)
	}
	if slices.ContainsFunc(st.Problems, func(p health.Problem) bool { return p.Code == health.DiskUnresponsive }) {
		return nil
	}
	cfg.Snapshots.Dir = ""
	cfg.Snapshots.SharedDir = ""
	return disks.Survey(ctx, cfg)
}

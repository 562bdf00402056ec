package store

import (
	"context"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// RemoteDir returns the directory that a person has chosen for this server's backups if it is on a network file
// system. It returns "" otherwise, and if that is unknown.
func RemoteDir(ctx context.Context, cfg config.Config) string {
	dir := cfg.SnapshotDir()
	if dir == cfg.Paths().Snapshots {
		return ""
	}
	// This is the request of RiskOf, so that a disk that hangs delays only one of them.
	request := disk.Request{Dir: dir, Operation: "identify", Limit: riskTimeout}
	isRemote, err := disk.Ask(ctx, request, func() (bool, error) { return disk.IsOnNetwork(dir), nil })
	if err != nil || !isRemote {
		return ""
	}
	return dir
}

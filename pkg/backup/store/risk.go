package store

import (
	"context"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// Risk says why the backups in a directory would not outlive the data. It is "" if none is known.
type Risk string

// The risks.
const (
	SameDisk Risk = "same-disk"
	InMemory Risk = "memory"
)

// Describe returns the words that follow "the directory is", or "".
func (r Risk) Describe() string {
	switch r {
	case SameDisk:
		return "on the same disk as the data, and would be lost with it"
	case InMemory:
		return "in memory, and would be lost at the next reboot"
	}
	return ""
}

// riskTimeout keeps a disk that hangs from delaying a status.
const riskTimeout = 2 * time.Second

// RiskOf returns the risk of the place to which this server sends backups. It returns "" for a bucket, and for a
// disk that hangs or is not mounted, which have problems of their own.
func RiskOf(ctx context.Context, cfg config.Config) Risk {
	if cfg.S3.Enabled() {
		return ""
	}
	dir := cfg.SnapshotDir()
	risk, err := disk.Ask(ctx, disk.Request{Dir: dir, Operation: "identify", Limit: riskTimeout}, func() (Risk, error) {
		owner := OwnerOf(cfg)
		if owner.Shares() && !owner.isMounted(owner.Dir) {
			return "", nil
		}
		record, _ := owner.dirRecord()
		hadMarker := record.Dir == Dir(dir) && record.Marked
		if hadMarker && !atomicfile.Exists(record.Dir.Path(dirMarker)) {
			return "", nil
		}
		return Dir(dir).Risk(cfg), nil
	})
	if err != nil {
		return ""
	}
	return risk
}

// Risk compares the directory with those that have the datastore and the volumes. It waits for a disk that hangs.
func (d Dir) Risk(cfg config.Config) Risk {
	own := mediaOf(string(d))
	data := mediaOf(cfg.DataDir)
	for _, storage := range nodepaths.AllStorage(cfg.Paths().LocalStorage) {
		data = append(data, mediaOf(storage)...)
	}
	switch {
	case slices.Contains(own, memory):
		return InMemory
	case slices.ContainsFunc(own, func(medium string) bool { return slices.Contains(data, medium) }):
		return SameDisk
	}
	return ""
}

// HasAdoptedDir reports whether the directory is the server's own, as opposed to that of a single command.
func (owner Owner) HasAdoptedDir() bool {
	record, _ := owner.dirRecord()
	return record.Dir == owner.Dir || owner.shared() != ""
}

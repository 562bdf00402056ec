package server

import (
	"context"
	"fmt"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// measureTimeout is how long a rehearsal waits for the sizes of volumes.
const measureTimeout = time.Minute

// DescribeNewUploads returns a sentence about the volumes that the bucket will receive only because of this
// version's default, or "" if there are none.
func DescribeNewUploads(ctx context.Context, cfg config.Config) string {
	format, err := datadir.Format(cfg.Paths())
	if err != nil || !beginsUploads(cfg, format) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	list, err := measureVolumes(ctx, cfg)
	if err != nil {
		return fmt.Sprintf("the bucket will now also receive the volumes, whose size is unknown: %v", err)
	}
	return describeUploads(list)
}

func beginsUploads(cfg config.Config, format int) bool {
	isByDefault := cfg.Snapshots.Volumes && !cfg.Explicit().Volumes
	return format < save.VolumesByDefaultSince && isByDefault && cfg.S3.Enabled() && !cfg.Snapshots.Disable
}

func measureVolumes(ctx context.Context, cfg config.Config) ([]volumelist.Status, error) {
	cluster, err := volumes.Open(cfg)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	list, err := volumelist.For(cluster).List(ctx, cfg.Snapshots)
	if err != nil {
		return nil, err
	}
	volumelist.For(cluster).Measure(ctx, list)
	return list, nil
}

func describeUploads(list []volumelist.Status) string {
	var measured, unmeasured int
	var bytes int64
	for _, s := range list {
		switch {
		case s.Excluded, s.Omitted != "", s.Lost:
		case s.Used < 0:
			unmeasured++
		default:
			measured++
			bytes += s.Used
		}
	}
	if measured+unmeasured == 0 {
		return ""
	}
	text := fmt.Sprintf("the bucket will now also receive %s with %s", english.Plural(measured, "volume", ""), printable.Size(bytes))
	if unmeasured > 0 {
		text += fmt.Sprintf(", and %d of unknown size", unmeasured)
	}
	return text + "; to leave volumes out, set snapshots.volumes to false"
}

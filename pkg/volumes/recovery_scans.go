package volumes

import (
	"context"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// ScannedDocument has the Scans.
const ScannedDocument = "volumes/scanned"

// Scans has the ID of the epoch in which each location was last scanned, by its ScanKey.
type Scans struct {
	Epochs map[string]string `json:"epochs"`
}

// ScanKey returns the name of a location in Scans.
func ScanKey(at Location) string {
	if at.InBucket() {
		return at.Path
	}
	return at.Server + ":" + at.Path
}

// unscanned returns the repositories from before a restore that have backups without stamps, while no scan has read
// which of them must stay. That wait ends after a time only if the location may be gone for good, or is a bucket, in
// which kelp deletes no such repository.
func (c *Cluster) unscanned(ctx context.Context, f copies.Facts) (map[string]bool, error) {
	if c.epoch == nil {
		return nil, nil
	}
	scanned, err := state.Get[Scans](ctx, c.Documents, ScannedDocument)
	if err != nil {
		return nil, err
	}
	waiting := map[string]bool{}
	for _, r := range f.Repositories {
		if r.Epoch == c.epoch.ID || !r.HasBackups() || r.Backups[0].Stamp.IsRecorded() || scanned.Epochs[ScanKey(r.Location)] == c.epoch.ID {
			continue
		}
		mayBeGone := f.GoneServers[r.Location.Server] || r.Missing() || r.Location.InBucket()
		waiting[r.Name] = !mayBeGone || time.Since(c.epoch.At) < InheritAfter
	}
	return waiting, nil
}

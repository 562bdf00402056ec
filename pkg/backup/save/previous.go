package save

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki/format1"
	"github.com/kelp-project/kelp/pkg/version"
)

// sameAttempt is how long further starts of a new version save no snapshot of their own.
const sameAttempt = 24 * time.Hour

// previous is the version that wrote the data, and the format of its cluster state.
type previous struct {
	datadir.Stamp
	format int
}

// ForPrevious saves a snapshot that the previous version of kelp can restore, if this version
// has not been ready on this server yet. That is for upgrades that do not go through kelp upgrade,
// such as those of a package. The format is that of the cluster state.
func ForPrevious(ctx context.Context, from Source, format int) error {
	wrote, found, err := datadir.ReadVersion(from.Paths)
	if err != nil || !found || wrote.Version == version.Version {
		return err
	}
	list, err := from.Dir.List()
	if err != nil {
		return err
	}
	// A version that is never ready must not fill the disk with snapshots.
	marker := filepath.Join(from.Paths.Upgrade, "snapshot.json")
	var last struct{ Name, To string }
	_, err = atomicfile.ReadJSON(marker, &last)
	if err == nil && last.To == version.Version {
		for _, e := range list {
			if e.Name == last.Name && e.Kelp == wrote.Version && time.Since(e.Created) < sameAttempt {
				return nil
			}
		}
	}
	r := Pinned(store.BeforeUpgrade)
	r.previous = &previous{wrote, format}
	e, err := Live(ctx, from, r)
	if err != nil {
		return err
	}
	log.G(ctx).WithField("path", e.Location).WithField("version", wrote.Version).Info("saved snapshot of the data of the previous version")
	if err := atomicfile.MkdirAll(from.Paths.Upgrade, 0o700); err != nil {
		return fmt.Errorf("create upgrade directory: %w", err)
	}
	last.Name, last.To = e.Name, version.Version
	return atomicfile.WriteJSON(marker, last)
}

// adapt changes a snapshot so that the previous version, if there is one, accepts it.
func (p *previous) adapt(paths config.Paths, opts *snapshotfile.Options) error {
	if p == nil {
		return nil
	}
	opts.Metadata.Kelp, opts.Metadata.Kubernetes = p.Version, p.Kubernetes
	if p.format > 2 { // format 2 reads no file with today's layout
		opts.Number = p.format
	}
	if p.format != 1 {
		return nil
	}
	// A restore keeps the key that opens a cluster state of format 1 only for a file of that format.
	opts.Format1 = true
	t, _, err := token.FromConfig(config.Config{TokenFile: paths.TokenFile})
	if err != nil {
		return err
	}
	keys, err := bundle.Open(opts.Seal.Keys, t.Secret)
	if err != nil {
		return err
	}
	for _, name := range format1.LaterKeys {
		delete(keys, name)
	}
	opts.Seal.Keys, err = keys.Seal(t.Secret, nil)
	return err
}

package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

const (
	// forgetInterval is how often a cluster with backups of volumes compares them with the bucket, in
	// addition to each change of the directory.
	forgetInterval = time.Hour
	forgetTimeout  = time.Minute
)

// forgetter deletes the backups of volumes whose snapshot no longer exists. So they follow the retention
// of the directory and that of the bucket, and also a deletion by hand.
type forgetter struct {
	seen map[string]bool // sets whose snapshot has existed
	next time.Time       // zero if there are no backups
}

// run forgets the unused backups if the directory has changed, or if it is time.
func (f *forgetter) run(ctx context.Context, cfg config.Config, local []Entry, changed bool, now time.Time) {
	if !changed && (f.next.IsZero() || now.Before(f.next)) {
		return
	}
	limited, cancel := context.WithTimeout(ctx, forgetTimeout)
	defer cancel()
	switch exist, err := f.forget(limited, cfg, local, now); {
	case err != nil:
		f.next = now.Add(retryInterval)
		if exist && ctx.Err() == nil {
			log.G(ctx).WithError(err).WithField("retry", retryInterval).Warn("failed to delete old backups of volumes")
		}
	case exist:
		f.next = now.Add(forgetInterval)
	default:
		f.next = time.Time{}
	}
}

// forget reports whether the cluster has backups of volumes.
func (f *forgetter) forget(ctx context.Context, cfg config.Config, local []Entry, now time.Time) (exist bool, err error) {
	documents := state.Open(cfg)
	defer documents.Close()
	client := volumes.NewClient(documents)
	sets, err := client.Sets(ctx)
	if err != nil || len(sets) == 0 {
		return false, err
	}
	at := places{server: cfg.Node.Name, seen: f.seen, names: map[string]bool{}, dir: cfg.SnapshotDir(), inDirectory: inDirectory}
	if at.servers, err = serverNames(ctx, documents); err != nil {
		return true, err
	}
	for _, e := range local {
		at.names[objectName(e.Name)] = true
	}
	if cfg.S3.Enabled() {
		if err := at.addBucket(ctx, cfg); err != nil {
			return true, err
		}
	}
	stores := repository.NewStores(func(ctx context.Context) (repository.Bucket, error) { return VolumeBucket(ctx, cfg.S3, kubeOf(cfg)) })
	for _, set := range sets {
		if !at.unused(set, now) {
			continue
		}
		inPlace, err := client.InPlace(ctx, stores, set)
		if err != nil {
			return true, err
		}
		if !inPlace {
			continue
		}
		if err := client.Forget(ctx, set.Name); err != nil {
			return true, err
		}
		log.G(ctx).WithField("name", set.Name).Debug("deleted volumes of old snapshot")
	}
	f.seen = at.written(sets)
	return true, nil
}

// places is what a server knows about the files of snapshots.
type places struct {
	server  string
	servers []string        // of the cluster
	dir     string          // the server's snapshot directory
	bucket  string          // the URL of the configured folder, "" for none
	names   map[string]bool // snapshots in the server's directory or in that folder
	seen    map[string]bool // snapshots that were in one of them before
	// inDirectory reports whether a directory with repositories may have a snapshot.
	inDirectory func(dir, name string) bool
}

func (p *places) addBucket(ctx context.Context, cfg config.Config) error {
	b, err := OpenBucket(ctx, cfg.S3, kubeOf(cfg))
	if err != nil {
		return err
	}
	copies, err := b.List(ctx)
	for _, c := range copies {
		p.names[objectName(c.Name)] = true
	}
	p.bucket = strings.TrimSuffix(b.URL(""), "/")
	return err
}

// written returns the sets whose snapshot exists or has existed. It can leave the directory and the
// bucket at different times.
func (p places) written(sets []volumes.Set) map[string]bool {
	seen := map[string]bool{}
	for _, set := range sets {
		seen[set.Name] = p.seen[set.Name] || p.names[set.Name]
	}
	return seen
}

// unused reports whether this server can tell that the snapshot of a set is gone.
func (p places) unused(set volumes.Set, now time.Time) bool {
	own := set.Location.Server == p.server
	// The file is written after its volumes.
	pending := set.Finished.IsZero() || !p.seen[set.Name] && now.Sub(set.Finished) <= saveTimeout
	switch {
	case set.Standalone || pending || p.names[set.Name]:
		return false
	case set.Location.InBucket(): // only the server that saved it knows its directory
		goneLocally := own && !mayHaveFile(p.dir, set.Name)
		serverLost := !own && !slices.Contains(p.servers, set.Location.Server)
		if set.Location.Path != p.bucket {
			return false
		}
		return goneLocally || serverLost
	}
	return own && !p.inDirectory(set.Location.Path, set.Name)
}

// inDirectory is also true for a directory without repositories, whose disk may not be mounted.
func inDirectory(dir, name string) bool {
	return mayHaveFile(dir, name) || !atomicfile.Exists(filepath.Join(dir, repository.Folder))
}

// mayHaveFile reports whether a directory has a snapshot now, or cannot be read, or is missing.
func mayHaveFile(dir, name string) bool {
	if !atomicfile.Exists(dir) {
		return true
	}
	for _, suffix := range []string{extension, compressed} {
		_, err := os.Lstat(filepath.Join(dir, name+suffix))
		if !errors.Is(err, fs.ErrNotExist) {
			return true
		}
	}
	return false
}

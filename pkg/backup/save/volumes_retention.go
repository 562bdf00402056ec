package save

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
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
func (f *forgetter) run(ctx context.Context, from Source, local []store.Entry, changed bool, now time.Time) {
	due := !f.next.IsZero() && !now.Before(f.next)
	if !changed && !due {
		return
	}
	limited, cancel := context.WithTimeout(ctx, forgetTimeout)
	defer cancel()
	switch exist, err := f.forget(limited, from, local, now); {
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
func (f *forgetter) forget(ctx context.Context, from Source, local []store.Entry, now time.Time) (exist bool, err error) {
	documents := from.Datastore.State()
	defer documents.Close()
	client := volumes.NewClient(documents)
	sets, err := client.Sets(ctx)
	if err != nil || len(sets) == 0 {
		return false, err
	}
	at := f.placesOf(from.Owner, local)
	if at.servers, err = serverNames(ctx, documents); err != nil {
		return true, err
	}
	if from.S3.Enabled() {
		if err := at.addBucket(ctx, from); err != nil {
			return true, err
		}
	}
	stores := repository.NewStores(func(ctx context.Context) (repository.Bucket, error) {
		return store.VolumeBucket(ctx, from.S3, from.kube)
	})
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
	dirAway bool            // that directory is a bare mount point, or hangs
	bucket  string          // the URL of the configured folder, "" for none
	shared  bool            // that directory is the one of the cluster
	names   map[string]bool // snapshots in the server's directory or in that folder
	seen    map[string]bool // snapshots that were in one of them before
}

// placesOf returns what a server knows without the cluster state and the bucket.
func (f *forgetter) placesOf(owner store.Owner, local []store.Entry) places {
	at := places{
		server:  owner.Node,
		dir:     string(owner.Dir),
		dirAway: owner.CheckDir() != nil,
		shared:  owner.Shares(),
		names:   map[string]bool{},
		seen:    f.seen,
	}
	for _, e := range local {
		at.names[store.ObjectName(e.Name)] = true
	}
	return at
}

func (p *places) addBucket(ctx context.Context, from Source) error {
	b, err := store.OpenBucket(ctx, from.S3, from.kube)
	if err != nil {
		return err
	}
	copies, err := b.List(ctx)
	for _, c := range copies {
		p.names[store.ObjectName(c.Name)] = true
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
	// The file is written after its volumes, and may have been lost with its server.
	mayLackFile := set.Found || now.Sub(set.Finished) <= saveTimeout
	awaitsFile := !p.seen[set.Name] && mayLackFile
	pending := set.Finished.IsZero() || awaitsFile
	switch {
	case set.Standalone || pending || p.names[set.Name]:
		return false
	case set.Location.InBucket(): // only the server that saved it knows its directory
		goneLocally := own && !p.dirAway && !store.MayHaveFile(p.dir, set.Name)
		serverLost := !own && !slices.Contains(p.servers, set.Location.Server)
		if set.Location.Path != p.bucket {
			return false
		}
		return goneLocally || serverLost
	}
	ofFormerServer := p.shared && set.Location.Path == p.dir && !slices.Contains(p.servers, set.Location.Server)
	responsible := own || ofFormerServer
	return responsible && !inDirectory(set.Location.Path, set.Name)
}

// inDirectory reports whether a directory may have a snapshot. That includes one without repositories,
// whose disk may not be mounted.
func inDirectory(dir, name string) bool {
	return store.MayHaveFile(dir, name) || !atomicfile.Exists(filepath.Join(dir, repository.Folder))
}

// serverNames returns the servers of the cluster, including those that are down.
func serverNames(ctx context.Context, documents *state.Store) (names []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, forgetTimeout)
	defer cancel()
	machines, err := registry.List(ctx, documents)
	for _, m := range machines {
		if m.Role == registry.Server && m.State == registry.Joined {
			names = append(names, m.Name)
		}
	}
	return names, err
}

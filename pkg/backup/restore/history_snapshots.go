package restore

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/containerd/log"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/deletions"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
)

// The newest snapshots know nearly everything. The others matter only for applications that were deleted since.
const (
	maxPerDirectory = 32
	maxDownloads    = 8
	maxDeletions    = 200
	// bucketTimeout limits all downloads, and catalogTimeout the list.
	bucketTimeout = 5 * time.Minute
)

// addSnapshots adds the later snapshots of this server, and those next to the source.
func (r *historyReader) addSnapshots(ctx context.Context, source string) {
	bucket := r.cfg.S3
	if len(r.later) > 0 {
		bucket = config.S3{} // the datastore is enough, and a restore from a file must not wait for a bucket
	}
	if u, remote, _ := store.ParseURL(source); remote {
		bucket = r.cfg.S3
		bucket.Bucket, bucket.Folder = u.Bucket, u.Folder
	}
	r.seen[filepath.Base(r.snapshot.File)] = true
	dirs := []string{filepath.Dir(r.snapshot.File), string(store.OwnerOf(r.cfg).Located().Dir), r.cfg.Paths().Snapshots}
	for _, dir := range slices.Compact(dirs) {
		skipUnread(ctx, dir, r.addDirectory(ctx, store.Dir(dir)))
	}
	skipUnread(ctx, r.cfg.Paths().DeletedObjects, r.addDeletions(ctx))
	if bucket.Bucket != "" {
		skipUnread(ctx, store.S3Scheme+bucket.Bucket, r.addBucket(ctx, bucket))
	}
}

func skipUnread(ctx context.Context, place string, err error) {
	if err != nil && ctx.Err() == nil {
		log.G(ctx).WithError(err).WithField("path", place).Warn("failed to read later snapshots, continuing without them")
	}
}

func (r *historyReader) addDirectory(ctx context.Context, dir store.Dir) error {
	list, err := dir.List()
	before := len(r.later)
	for _, e := range slices.Backward(list) {
		if len(r.later)-before == maxPerDirectory || ctx.Err() != nil {
			break
		}
		isDescribed := e.Problem == ""
		mayFollow := !isDescribed || position{e.Cluster, e.Epoch, e.Revision}.follows(r.saved.position)
		if r.seen[e.Name] || !mayFollow {
			continue
		}
		failed := r.addFile(e.Location)
		r.seen[e.Name] = failed == nil
		if isDescribed { // any other file may be of another cluster
			skipUnread(ctx, e.Location, failed)
		}
	}
	return err
}

// addDeletions adds the snapshots of deleted objects that have a volume of the snapshot.
func (r *historyReader) addDeletions(ctx context.Context) error {
	client := deletions.NewClient(r.cfg)
	list, err := client.ListLocal()
	list = slices.DeleteFunc(list, func(e deletions.Entry) bool {
		hasVolume := slices.ContainsFunc(e.Claims, func(c deletions.Claim) bool { return r.saved.volumes[c.Volume] != nil })
		return e.Cluster != r.saved.cluster || e.Revision <= r.saved.revision || !hasVolume
	})
	for _, e := range list[max(len(list)-maxDeletions, 0):] {
		skipUnread(ctx, e.Name, client.WithFile(ctx, e.Name, r.addFile))
	}
	return err
}

func (r *historyReader) addBucket(ctx context.Context, settings config.S3) error {
	if settings.InstanceRole {
		settings.AuthFrom = "" // the Secret cannot be read
	}
	stopped := func() (kubernetes.Interface, error) { return nil, errors.New("the API server is stopped") }
	listing, cancel := context.WithTimeout(ctx, catalogTimeout)
	defer cancel()
	bucket, err := store.OpenBucket(listing, settings, stopped)
	if err != nil {
		return err
	}
	list, err := bucket.List(listing)
	if err != nil {
		return err
	}
	own := slices.IndexFunc(list, func(c store.Copy) bool { return c.Name == filepath.Base(r.snapshot.File) })
	list = slices.DeleteFunc(list[own+1:], func(c store.Copy) bool { return r.seen[c.Name] || c.Copied.Before(r.snapshot.Created) })
	limited, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	places := store.Places{S3: settings, Keys: backup.KeyringOf(r.cfg), API: stopped}
	for _, c := range slices.Backward(list[max(len(list)-maxDownloads, 0):]) {
		skipUnread(ctx, c.URL, places.WithFile(limited, c.URL, r.addFile))
	}
	return nil
}

// addFile adds a snapshot if it is authentic, and later than the one to restore.
func (r *historyReader) addFile(file string) error {
	s, sealingKeys, err := backup.KeyringOf(r.cfg).OpenLater(file, r.bundled)
	if err != nil {
		return err
	}
	at := position{s.Cluster, s.Epoch, s.Revision}
	if !at.follows(r.saved.position) {
		return nil
	}
	m, err := readMoment(s.Keys(), r.wanted)
	if err != nil {
		return err
	}
	m.position, m.sealingKeys = at, sealingKeys
	r.later = append(r.later, m)
	return nil
}

package store

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/containerd/log"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// attempt is the result of the last upload of a snapshot, or of the last deletion of old copies.
type attempt struct {
	err    error
	pause  time.Duration
	next   time.Time
	pauses func() time.Duration
}

// after returns the attempt that follows with a result.
func (a attempt) after(err error, now time.Time) attempt {
	if err == nil {
		return attempt{}
	}
	if a.err == nil {
		a.pauses = poll.Backoff{Min: 10 * time.Second, Max: 10 * time.Minute}.Pauses()
	}
	pause := a.pauses()
	return attempt{err, pause, now.Add(pause), a.pauses}
}

// due reports whether it is time for another attempt, also if the clock was set back.
func (a attempt) due(now time.Time) bool { return !now.Before(a.next) || a.next.Sub(now) > a.pause }

// Uploader uploads the snapshots of a directory. Each is retried on its own, the newest first, so that
// one that fails delays no other.
type Uploader struct {
	Dir  Dir
	Kube func() (kubernetes.Interface, error)
	Now  func() time.Time
	// Servers returns the names of the cluster's servers.
	Servers func(context.Context) ([]string, error)

	store    config.S3          // of the last step
	failed   map[string]attempt // by name
	unpruned bool               // there was an upload since old copies were deleted
	pruning  attempt
}

// Step uploads one snapshot, or else deletes old copies. It returns whether there may be more to do at
// once, and an error while anything is left undone.
func (u *Uploader) Step(ctx context.Context, owner Owner) (more bool, err error) {
	if u.failed == nil || u.store != owner.S3 {
		u.store, u.failed, u.pruning = owner.S3, map[string]attempt{}, attempt{}
	}
	list, err := u.Dir.List()
	if err != nil {
		return false, err
	}
	waiting := slices.DeleteFunc(slices.Clone(list), func(e Entry) bool { return e.Problem != "" || e.Uploaded != "" })
	slices.Reverse(waiting)
	maps.DeleteFunc(u.failed, func(name string, _ attempt) bool {
		return !slices.ContainsFunc(waiting, func(e Entry) bool { return e.Name == name })
	})
	next := slices.IndexFunc(waiting, func(e Entry) bool { return u.failed[e.Name].due(u.Now()) })
	pruneDue := u.unpruned && u.pruning.due(u.Now())
	if next >= 0 || pruneDue {
		b, err := OpenBucket(ctx, owner.S3, u.Kube)
		switch {
		case err != nil:
			return false, err
		case next >= 0:
			more = u.upload(ctx, b, waiting[next])
		default:
			u.prune(ctx, b, owner, list)
		}
	}
	for _, e := range waiting {
		err = cmp.Or(err, u.failed[e.Name].err)
	}
	return more, cmp.Or(err, u.pruning.err)
}

// upload uploads a snapshot and reports whether it succeeded.
func (u *Uploader) upload(ctx context.Context, b *Bucket, e Entry) bool {
	url, err := u.Dir.Upload(ctx, b, e.Name)
	u.failed[e.Name] = u.failed[e.Name].after(err, u.Now())
	if err != nil {
		return false
	}
	log.G(ctx).WithField("path", e.Location).WithField("address", url).Info("uploaded snapshot")
	u.unpruned = true
	return true
}

func (u *Uploader) prune(ctx context.Context, b *Bucket, owner Owner, list []Entry) {
	err := u.deleteOld(ctx, b, owner, list)
	if err != nil {
		err = fmt.Errorf("delete old snapshots in the bucket; with keys that may only write, set s3.retain to 0: %w", err)
	}
	u.pruning, u.unpruned = u.pruning.after(err, u.Now()), err != nil
}

// deleteOld deletes the old copies of this server, and those of former servers. List has the snapshots in
// the directory.
func (u *Uploader) deleteOld(ctx context.Context, b *Bucket, owner Owner, list []Entry) error {
	o, err := originOf(owner)
	if err != nil {
		return err
	}
	own := scheduledOn(list, o)
	if len(own) == 0 || b.cfg.Retain == 0 {
		return nil
	}
	newest := own[len(own)-1].Metadata
	if err := b.prune(ctx, owner.Snapshots.Name+"-"+owner.Node+"-", o, newest.Cluster, b.cfg.Retain); err != nil {
		return err
	}
	servers, err := u.Servers(ctx)
	if err != nil || !o.current(newest) {
		return nil // after the next upload
	}
	return b.pruneLost(ctx, owner.Snapshots.Name+"-", o, newest, servers)
}

// hasForeign reports whether the bucket has a copy of another cluster with the name of a snapshot. Keys that
// may only write cannot tell, and must still upload.
func (b *Bucket) hasForeign(ctx context.Context, e Entry) bool {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	there, err := b.describe(ctx, e.Name)
	if err != nil || there.Cluster == "" {
		return false
	}
	return there.Cluster != e.Cluster || there.Epoch.ID != e.Epoch.ID
}

// Upload uploads one snapshot of the directory, and returns the URL of the copy.
func (d Dir) Upload(ctx context.Context, b *Bucket, name string) (url string, err error) {
	if !isSnapshot(name) {
		return "", fmt.Errorf("snapshot %q does not exist: list snapshots with: kelp snapshot list", name)
	}
	e := d.entry(name)
	if e.Problem != "" {
		return "", fmt.Errorf("snapshot %s cannot be uploaded: %s", name, e.Problem)
	}
	if b.hasForeign(ctx, e) {
		return "", fmt.Errorf("snapshot %s cannot be uploaded: another cluster has one with that name in %s: give each cluster a folder of its own", name, b.URL(""))
	}
	if err := b.Upload(ctx, e.Location, e.Name); err != nil {
		return "", err
	}
	e.Uploaded = b.URL(name)
	return e.Uploaded, atomicfile.WriteJSON(e.Location+descriptionSuffix, e)
}

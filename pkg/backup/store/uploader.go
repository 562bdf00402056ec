package store

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/containerd/log"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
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
	// validBlobs says which blobs of images were uploaded, or were found damaged.
	validBlobs map[string]bool
	checks
}

// configure forgets what was known about another store.
func (u *Uploader) configure(s3 config.S3) {
	if u.failed == nil || u.store != s3 {
		u.store, u.failed, u.pruning, u.validBlobs = s3, map[string]attempt{}, attempt{}, map[string]bool{}
		u.checks = checks{unchecked: true, reads: map[string]attempt{}, repaired: map[string]attempt{}}
	}
}

// open returns the bucket with its current credentials, and reads its ledger.
func (u *Uploader) open(ctx context.Context, owner Owner) (*Bucket, error) {
	b, err := OpenBucket(ctx, owner.S3, u.Kube)
	if err == nil && u.ledger.URL != b.URL("") {
		u.ledger, u.keysVersion = readLedger(owner.Paths, b.URL("")), ""
	}
	return b, err
}

// waitingOf returns the snapshots to upload, the newest first. Only that one gets more attempts for its
// images, which the server may be copying from another one.
func waitingOf(list []Entry) (waiting []Entry) {
	for i, e := range slices.Backward(list) {
		lacksImages := i == len(list)-1 && len(e.LacksImages) > 0
		undone := e.Uploaded == "" || e.AwaitsImages || lacksImages
		if undone && e.Problem == "" && !e.Expired {
			waiting = append(waiting, e)
		}
	}
	return waiting
}

// errImagesGone delays the next attempt. It is no error of the upload: Entry.ImagesError reports it.
var errImagesGone = errors.New("this server lacks images of the snapshot")

// Step uploads one snapshot, or else deletes old copies. It returns whether there may be more to do at
// once, and an error while anything is left undone.
func (u *Uploader) Step(ctx context.Context, owner Owner) (more bool, err error) {
	u.configure(owner.S3)
	owner.Dir = u.Dir
	list, err := u.Dir.List()
	if err != nil {
		return false, err
	}
	waiting := waitingOf(list)
	maps.DeleteFunc(u.failed, func(name string, _ attempt) bool {
		return !slices.ContainsFunc(waiting, func(e Entry) bool { return e.Name == name })
	})
	next := slices.IndexFunc(waiting, func(e Entry) bool { return u.failed[e.Name].due(u.Now()) })
	pruneDue := u.unpruned && u.pruning.due(u.Now())
	if next >= 0 || pruneDue {
		b, err := u.open(ctx, owner)
		switch {
		case err != nil:
			return false, err
		case next >= 0:
			more = u.upload(ctx, b, owner, waiting[next])
		default:
			u.prune(ctx, b, owner, list)
		}
	}
	for _, e := range waiting {
		if failure := u.failed[e.Name].err; failure != errImagesGone {
			err = cmp.Or(err, failure)
		}
	}
	return more, cmp.Or(err, u.pruning.err)
}

// upload uploads a snapshot and reports whether it succeeded.
func (u *Uploader) upload(ctx context.Context, b *Bucket, owner Owner, before Entry) bool {
	show, remove := recordProgress(before.Location)
	defer remove()
	stop := u.uploadFilesMeanwhile(ctx, b, owner, before.Name)
	e, err := owner.upload(ctx, b, before.Name, uploadOptions{validBlobs: u.validBlobs, show: show})
	stop()
	isNew := before.Uploaded == "" || before.AwaitsImages
	if isNew && e.Uploaded != "" {
		log.G(ctx).WithField("path", e.Location).WithField("address", e.Uploaded).Info("uploaded snapshot")
		// The bucket works, so nothing needs to wait. Fresh keys also replace damaged ones.
		u.unpruned, u.unchecked, u.bucket, u.keysVersion = true, true, b, ""
		u.keys, u.structure = attempt{}, attempt{}
	}
	if err == nil && len(e.LacksImages) > 0 {
		err = errImagesGone
	}
	u.failed[before.Name] = u.failed[before.Name].after(err, u.Now())
	return err == nil
}

// meanwhileInterval is how often a long upload looks for other snapshots.
const meanwhileInterval = 5 * time.Second

// uploadFilesMeanwhile uploads the other snapshots without their images until stop is called, so that
// they do not wait for the images of the current one.
func (u *Uploader) uploadFilesMeanwhile(ctx context.Context, b *Bucket, owner Owner, current string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		tried := map[string]bool{current: true} // after a failure, the next step reports the error
		for poll.Pause(ctx, meanwhileInterval); ctx.Err() == nil; poll.Pause(ctx, meanwhileInterval) {
			list, _ := u.Dir.List() // likewise
			for _, e := range waitingOf(list) {
				if e.Uploaded == "" && !tried[e.Name] && u.Dir.entry(current).AwaitsImages {
					tried[e.Name] = true
					_, _ = owner.upload(ctx, b, e.Name, uploadOptions{fileOnly: true})
				}
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

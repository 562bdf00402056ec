package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/internal/progress"
)

// Complete adds what a recovery needs besides a snapshot to the directory of the cluster: its imported images, and
// the keys that the current token opens. It does nothing in another directory. Show may be nil.
func (owner Owner) Complete(ctx context.Context, e Entry, show progress.Func) (Entry, error) {
	if !owner.Shares() || e.Location != owner.Dir.Path(e.Name) {
		return e, nil
	}
	if err := putKeys(ctx, owner.Dir, owner.Paths); err != nil {
		return e, err
	}
	return owner.storeImages(ctx, e, uploadOptions{validBlobs: map[string]bool{}, show: show})
}

// storeImages copies the imported images of a snapshot next to it, and returns its new description.
func (owner Owner) storeImages(ctx context.Context, e Entry, o uploadOptions) (Entry, error) {
	file, err := openLocked(ctx, e.Location, o.show)
	if err != nil {
		return e, err
	}
	defer file.Close()
	images, err := planImages(ctx, owner.Dir, owner.Paths, e)
	if err != nil {
		return e, err
	}
	// The description comes first, because it keeps other servers from deleting the blobs.
	e, err = owner.Dir.describe(e, func(now *Entry) {
		blobs := maps.Clone(images.sizes)
		maps.Copy(blobs, now.Blobs)
		now.Blobs = blobs
		now.AwaitsImages = len(images.blobs) > 0
	})
	if err != nil || !e.AwaitsImages {
		return e, err
	}
	imagesErr := putImages(ctx, owner.Dir, images, o)
	if ctx.Err() != nil {
		return e, ctx.Err() // the server continues
	}
	e, err = owner.Dir.describe(e, func(now *Entry) {
		now.LacksImages = images.lackingAfter(imagesErr)
		now.AwaitsImages = false
	})
	return e, cmp.Or(err, imagesErr)
}

// describe changes the description of a snapshot, unless the snapshot was deleted or found damaged meanwhile.
func (d Dir) describe(e Entry, change func(*Entry)) (Entry, error) {
	now := d.entry(e.Name)
	if now.Problem != "" {
		return e, errors.New(e.Location + ": " + now.Problem)
	}
	change(&now)
	return now, now.save()
}

// brokenBlobs returns the blobs of some snapshots that are missing or damaged. It reads each blob once in a period.
// The modification time of a blob is that of its last check, so servers do not repeat each other's work.
func (owner Owner) brokenBlobs(ctx context.Context, list []Entry, now time.Time) (broken []string, _ error) {
	needed := map[string]int64{}
	for _, e := range list {
		maps.Copy(needed, e.Blobs)
	}
	there, err := owner.Dir.objects(ctx, imagesDir)
	if err != nil {
		return nil, err
	}
	for _, blob := range slices.Sorted(maps.Keys(needed)) {
		if there[blob].Size != needed[blob] {
			broken = append(broken, blob)
			continue
		}
		if !due(there[blob].Copied, now, time.Duration(owner.Snapshots.CheckDataEvery)) {
			continue
		}
		err := checkBlob(ctx, owner.Dir, owner.Paths, path.Join(imagesDir, blob))
		switch {
		case errors.Is(err, imagestore.ErrDamaged), errors.Is(err, fs.ErrNotExist):
			broken = append(broken, blob)
		case err != nil:
			return nil, err
		default:
			_ = os.Chtimes(there[blob].URL, now, now) // otherwise the blob is only read again
		}
	}
	return broken, nil
}

// VerifyImages reads the imported images that some snapshots have next to them.
func (owner Owner) VerifyImages(ctx context.Context, list []Entry) (problems error) {
	checked := map[string]error{}
	for _, e := range list {
		if !readable(owner.Paths, e.Metadata) {
			continue
		}
		if err := verifyImages(ctx, e.dir(), owner.Paths, e, e.Blobs, checked); err != nil {
			problems = errors.Join(problems, fmt.Errorf("verify %s: %w", e.Location, err))
		}
	}
	return problems
}

package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/progress"
)

// Upload uploads a snapshot of the directory, and then its imported images. With again, it also replaces
// a copy that was uploaded before. Show may be nil.
func (owner Owner) Upload(ctx context.Context, b *Bucket, name string, again bool, show progress.Func) (Entry, error) {
	return owner.upload(ctx, b, name, uploadOptions{again: again, validBlobs: map[string]bool{}, show: show})
}

type uploadOptions struct {
	again bool
	// fileOnly leaves the images to a later upload.
	fileOnly bool
	// validBlobs says which blobs this process has uploaded or found damaged, and is updated.
	validBlobs map[string]bool
	show       progress.Func
}

func (owner Owner) upload(ctx context.Context, b *Bucket, name string, o uploadOptions) (Entry, error) {
	if !isSnapshot(name) {
		return Entry{}, hint.Wrap(fmt.Errorf("snapshot %q does not exist", name), "kelp snapshot list shows the names")
	}
	if err := disk.Responds(ctx, string(owner.Dir)); err != nil {
		return Entry{}, err
	}
	file, err := openLocked(ctx, owner.Dir.Path(name), o.show)
	if err != nil {
		return Entry{}, fmt.Errorf("snapshot %s cannot be uploaded: %w", name, err)
	}
	defer file.Close()
	e := owner.Dir.entry(name)
	if e.Problem != "" {
		return e, fmt.Errorf("snapshot %s cannot be uploaded: %s", name, e.Problem)
	}
	hasFile := e.Uploaded == b.URL(name) && !o.again
	if hasFile && len(e.LacksImages) == 0 && !e.AwaitsImages {
		return e, nil
	}
	images, planErr := planImages(ctx, b, owner.Paths, e)
	if errors.As(planErr, new(*snapshotfile.InvalidError)) {
		return e, planErr
	}
	if err := b.announce(ctx, description{e, maps.Clone(images.sizes)}); err != nil {
		return e, err
	}
	// The images can take hours, and a snapshot without them is better than none.
	if !hasFile {
		if err := b.putCounted(ctx, name, file, e.Size, newCounter(o.show, "Uploading snapshot", e.Size)); err != nil {
			return e, err
		}
		e.Uploaded = b.URL(name)
		e.Expired = false
		e.AwaitsImages = len(images.blobs) > 0 || o.fileOnly
		if err := e.save(); err != nil {
			return e, err
		}
	}
	if o.fileOnly {
		return e, nil
	}
	imagesErr := planErr
	if imagesErr == nil {
		imagesErr = putImages(ctx, b, images, o)
	}
	if ctx.Err() != nil {
		return e, ctx.Err() // the server continues
	}
	e.LacksImages = images.lackingAfter(imagesErr)
	e.AwaitsImages = false
	return e, cmp.Or(e.save(), imagesErr)
}

// announce writes the description of a copy. It comes first: a copy needs one, and it keeps other
// servers from deleting the images.
func (b *Bucket) announce(ctx context.Context, d description) error {
	limited, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	there, _ := b.description(limited, d.Name) // keys that may only write must still upload
	same := there.Cluster == d.Cluster && there.Epoch.ID == d.Epoch.ID
	if there.Cluster != "" && !same {
		return fmt.Errorf("snapshot %s cannot be uploaded: another cluster has one with that name in %s: give each cluster a folder of its own", d.Name, b.URL(""))
	}
	maps.Copy(d.Images, there.Images)
	if there.Cluster != "" && there.SHA256 == d.SHA256 && there.Pinned == d.Pinned && maps.Equal(there.Images, d.Images) {
		return nil // a bucket with versioning would keep each attempt
	}
	return b.putDescription(ctx, d)
}

// openLocked opens a snapshot when no other process uploads it. Without locks, both do.
func openLocked(ctx context.Context, name string, show progress.Func) (*os.File, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	if err := poll.Forever(ctx, func(context.Context) error {
		if err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB); errors.Is(err, unix.EWOULDBLOCK) {
			showOtherUpload(name, show)
			return err
		}
		return nil
	}); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

package backup

import (
	"context"
	"fmt"

	"github.com/containerd/log"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// Upload uploads new snapshots to the object store, and deletes old ones there, until ctx ends.
func (s *Scheduler) Upload(ctx context.Context) error {
	c, err := s.connect()
	if err != nil {
		return err
	}
	u := &uploader{dir: s.dir, now: s.now, kube: func() (kubernetes.Interface, error) { return c.kube, nil }}
	u.servers = func(ctx context.Context) ([]string, error) {
		documents := state.Open(s.cfg())
		defer documents.Close()
		return serverNames(ctx, documents)
	}
	for more := false; ; {
		if !more {
			poll.Pause(ctx, checkInterval)
		}
		if more, err = u.step(ctx, s.cfg()); ctx.Err() != nil {
			return nil
		}
		first := err != nil && s.UploadError(ctx) == nil
		s.mu.Lock()
		s.uploadErr = err
		s.mu.Unlock()
		if first {
			log.G(ctx).WithError(err).Error("failed to upload snapshots")
			c.recordEvent(ctx, true, "SnapshotUploadFailed", err.Error())
		}
	}
}

// UploadError returns the error of the last upload, nil if all snapshots are uploaded.
func (s *Scheduler) UploadError(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.uploadErr
}

// markUploaded stores the URL of the copy in the description.
func (e Entry) markUploaded(url string) error {
	e.Uploaded = url
	return atomicfile.WriteJSON(e.Location+descriptionSuffix, e)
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
	return b.URL(name), e.markUploaded(b.URL(name))
}

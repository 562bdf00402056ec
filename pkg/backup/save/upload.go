package save

import (
	"context"

	"github.com/containerd/log"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// Upload uploads new snapshots to the object store, and deletes old ones there, until ctx ends.
func (s *Scheduler) Upload(ctx context.Context) error {
	c, err := s.connect()
	if err != nil {
		return err
	}
	u := &store.Uploader{Dir: s.dir, Now: s.now, Kube: func() (kubernetes.Interface, error) { return c.kube, nil }}
	u.Servers = func(ctx context.Context) ([]string, error) {
		documents := s.source().Datastore.State()
		defer documents.Close()
		return serverNames(ctx, documents)
	}
	poll.Pause(ctx, checkInterval)
	return poll.Loop{Every: checkInterval}.Run(ctx, func(ctx context.Context) error {
		for {
			more, err := u.Step(ctx, s.source().Owner)
			if ctx.Err() != nil {
				return nil
			}
			s.mu.Lock()
			first := err != nil && s.uploadErr == nil
			s.uploadErr = err
			s.mu.Unlock()
			if first {
				log.G(ctx).WithError(err).Error("failed to upload snapshots")
				c.recordEvent(ctx, true, "SnapshotUploadFailed", err.Error())
			}
			if !more {
				return nil
			}
		}
	})
}

// UploadError returns the error of the last upload, nil if all snapshots are uploaded.
func (s *Scheduler) UploadError(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.uploadErr
}

package save

import (
	"context"
	"errors"

	"github.com/containerd/log"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// Upload uploads new snapshots to the object store, deletes old ones there and checks the others, until
// ctx ends. Without a bucket, it looks after the directory of the cluster.
func (s *Scheduler) Upload(ctx context.Context) error {
	c, err := s.connect()
	if err != nil {
		return err
	}
	defer s.endUploads()
	u := &store.Uploader{Now: s.now, Kube: func() (kubernetes.Interface, error) { return c.kube, nil }}
	u.Servers = func(ctx context.Context) ([]string, error) {
		documents := s.source().Datastore.State()
		defer documents.Close()
		return serverNames(ctx, documents)
	}
	keeper := &store.Keeper{Now: s.now, Servers: u.Servers}
	var published store.Proof
	poll.Pause(ctx, checkInterval)
	return poll.Loop{Every: checkInterval}.Run(ctx, func(ctx context.Context) error {
		if owner := s.source().Owner; !owner.S3.Enabled() {
			s.endUploads()
			s.report(ctx, store.Findings{})
			health.Report(ctx, health.SnapshotDirectory, keeper.Step(ctx, owner))
			return nil
		}
		health.Report(ctx, health.SnapshotDirectory, nil)
		for s.uploadNext(ctx, c, u) {
			s.wakeSync.Send()
		}
		// New snapshots must not wait for a long row of checks.
		var found store.Findings
		for more, started := true, s.now(); more && s.now().Sub(started) < checkInterval; {
			more, found = u.Check(ctx, s.source().Owner)
		}
		s.report(ctx, found)
		if found.Proof == published || ctx.Err() != nil {
			return nil
		}
		if err := s.publish(ctx, found.Proof); err != nil {
			return err
		}
		if cause := found.Proof.Problem; cause != "" && cause != published.Problem {
			log.G(ctx).WithField("reason", cause).Error("bucket has lost backups")
			c.recordEvent(ctx, true, "SnapshotLost", cause)
		}
		published = found.Proof
		return nil
	})
}

// endUploads forgets the errors of a bucket that may no longer be configured.
func (s *Scheduler) endUploads() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.uploadErr = nil
	s.bucketErr = nil
}

// uploadNext reports whether there may be more to upload.
func (s *Scheduler) uploadNext(ctx context.Context, c *apiClient, u *store.Uploader) bool {
	owner := s.source().Owner
	u.Dir = owner.Dir
	more, err := u.Step(ctx, owner)
	if ctx.Err() != nil {
		return false
	}
	s.mu.Lock()
	first := err != nil && s.uploadErr == nil
	s.uploadErr = err
	s.mu.Unlock()
	if first {
		log.G(ctx).WithError(err).Error("failed to upload snapshots")
		c.recordEvent(ctx, true, "SnapshotUploadFailed", err.Error())
	}
	return more
}

// report reports the problems that leave the server ready. One cause gives one problem.
func (s *Scheduler) report(ctx context.Context, f store.Findings) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bucketErr = f.Unwritable
	if s.uploadErr != nil {
		f.Unwritable, f.Unchecked = nil, nil
	}
	if f.Unwritable != nil {
		f.Unchecked = nil
	}
	var lost error
	if f.Proof.Damaged {
		lost = errors.New(f.Proof.Problem)
	} else if f.Proof.Problem != "" {
		lost = health.Problem{Code: health.SnapshotLost, Severity: health.Warning, Cause: f.Proof.Problem}
	}
	health.Report(ctx, health.SnapshotUpload, f.Unwritable)
	health.Report(ctx, health.SnapshotUnchecked, f.Unchecked)
	health.Report(ctx, health.SnapshotLost, lost)
}

func (s *Scheduler) publish(ctx context.Context, p store.Proof) error {
	ctx, cancel := context.WithTimeout(ctx, quorumTimeout)
	defer cancel()
	documents := s.source().Datastore.State()
	defer documents.Close()
	servers, err := serverNames(ctx, documents)
	if err != nil {
		return err
	}
	return p.Publish(ctx, documents, s.source().Node, servers)
}

// UploadError returns the error of the last upload, nil if all snapshots are uploaded.
func (s *Scheduler) UploadError(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return health.SnapshotUpload.Wrap(s.uploadErr)
}

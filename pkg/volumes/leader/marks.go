package leader

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/catalog"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// awaitsCheck reports whether only the next check looks for a repository, because requests cost money.
func awaitsCheck(r repository.Record) bool { return r.Missing() && r.Location.InBucket() }

// storeMarks writes into a repository from before a restore which of its backups must stay.
func (c *controller) storeMarks(ctx context.Context, r repository.Record) error {
	if len(repository.MarksOf(r.Backups...)) == 0 || catalog.IsForeign(r) || awaitsCheck(r) {
		return nil
	}
	ctx, release, err := c.locks.borrow(ctx, lockKey(r))
	if err != nil {
		return err
	}
	defer release()
	return c.syncMarks(ctx, r, true)
}

// awaitsMarks reads the marks of a repository from before a restore, unless a scan has. It reports whether
// the backups must wait for another attempt. That ends after a time only if the location may be gone for good,
// or is a bucket, in which kelp deletes no such repository.
func (c *controller) awaitsMarks(ctx context.Context, r repository.Record) bool {
	if r.Epoch == c.epoch.ID || r.Move != "" || len(r.Backups) == 0 {
		return false
	}
	scanned, err := state.Get[scans](ctx, c.Documents, scannedDocument)
	if err == nil && scanned.Epochs[scanKey(r.Location)] == c.epoch.ID {
		return false
	}
	err = c.syncMarks(ctx, r, false)
	if err == nil {
		return false
	}
	log.G(ctx).WithError(err).WithField("path", r.Path()).Debug("failed to read which volume backups must stay")
	mayBeGone := errors.Is(err, repository.ErrMissing) || errors.Is(err, job.ErrGone) || r.Location.InBucket()
	return !mayBeGone || time.Since(c.epoch.At) < volumes.InheritAfter
}

// syncMarks merges the marks of a repository and of its record. The caller must have the repository's lock.
func (c *controller) syncMarks(ctx context.Context, r repository.Record, write bool) error {
	at, err := c.reach(ctx, r.Location)
	if err != nil {
		return err
	}
	j := job.Job{Kind: job.List, Targets: []job.Target{{Repository: r.Name, Location: at}}, Survey: &job.Survey{Marks: true, WriteMarks: write}}
	answer, err := c.hastyJobs().Run(ctx, at.Server, j, nil)
	switch {
	case err != nil:
		return err
	case answer.Surveyed.Missing:
		return fmt.Errorf("%s: %w", r.Path(), repository.ErrMissing)
	case !answer.Surveyed.Marks:
		return fmt.Errorf("server %s needs an upgrade to keep the marks of backups", at.Server)
	}
	return nil
}

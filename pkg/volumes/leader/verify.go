package leader

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// verify checks the repositories of an operation, and records the results.
func (c *controller) verify(ctx context.Context, op *operation.Operation) error {
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return err
	}
	list := repository.ToVerify(all, op.Sets)
	var results []operation.Verified
	for i, r := range list {
		c.show(ctx, op, "%d of %d repositories done, verifying that of %s", i, len(list), r.Claim)
		result := operation.Verified{Claim: r.Claim, Repository: r.Path()}
		var read *repository.Part
		if op.AllData || r.Small() || r.Damage() != "" { // a sample cannot show that it is repaired
			read, result.AllData = &repository.AllData, true
		}
		switch err := c.retry(ctx, func() error { return c.check(ctx, r, read) }); {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, repository.ErrDeleted):
			continue
		case err != nil:
			result.Problem = err.Error()
		}
		results = append(results, result)
	}
	return c.record(ctx, op, func(o *operation.Operation) { o.Verified = results })
}

// check checks the structure of a repository and a part of its data, or a sample for nil.
func (c *controller) check(ctx context.Context, r repository.Record, read *repository.Part) error {
	ctx, release, err := c.locks.borrow(ctx, lockKey(r))
	if err != nil {
		return err
	}
	defer release()
	if r, err = c.Repositories.Get(ctx, r.Name); err != nil {
		return err
	}
	if len(r.Backups) == 0 {
		return repository.ErrDeleted
	}
	return c.checkLocked(ctx, &r, read)
}

// checkLocked is check for a caller with the repository's lock. It stores the result, and the problem
// also in r.
func (c *controller) checkLocked(ctx context.Context, r *repository.Record, read *repository.Part) error {
	var result job.Report
	at, failed := c.grant(ctx, *r, repository.Grant{Access: repository.AccessRead})
	if failed == nil {
		result, failed = c.Jobs.Run(ctx, at.Location.Server, job.Job{Kind: job.Check, Targets: []job.Target{at}, IDs: r.BackupIDs(), Read: read}, nil)
		failed = c.revoke(ctx, *r, failed, nil)
	}
	if result.Damaged { // A disk that goes away during a check looks like lost files.
		found, err := c.survey(ctx, r, job.Survey{})
		if err == nil && found.Missing {
			result.Missing = true
			failed = job.Failf("%w", repository.ErrMissing)
		}
	}
	if err := c.Repositories.Change(ctx, *r, func(now *repository.Record) {
		recordCheck(now, result, failed, time.Now())
		r.Fault, r.Problem = now.Fault, now.Problem
	}); err != nil {
		return err
	}
	if job.IsFailure(failed) && failed.Error() != r.Checks.Error {
		log.G(ctx).WithError(failed).WithField("name", r.Claim).WithField("path", r.Path()).Warn("check of volume backups failed")
		c.event(ctx, r.Claim, true, "VolumeBackupInvalid", "verification of "+r.Path()+" failed: "+failed.Error())
	}
	return failed
}

// recordCheck adds the result of a check to a record.
func recordCheck(r *repository.Record, result job.Report, failed error, now time.Time) {
	if failed == nil {
		read := *cmp.Or(result.Read, &repository.Part{}) // a sample proves only the structure
		r.Checks.Passed(read, now)
		r.SetFound()
		if read == repository.AllData {
			r.SetDamage("")
		}
		return
	}
	r.Checks.Failed, r.Checks.Error = now, failed.Error()
	switch {
	case errors.As(failed, new(storageError)):
	case result.Missing:
		r.SetMissing()
	case result.Damaged:
		r.SetDamage(failed.Error())
	}
}

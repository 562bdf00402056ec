package leader

import (
	"cmp"
	"context"
	"errors"
	"strings"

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
		switch err := c.retry(ctx, func() error { return c.check(ctx, r) }); {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, repository.ErrDeleted):
			continue
		case err != nil:
			result.Problem = err.Error()
			c.event(ctx, r.Claim, true, "VolumeBackupInvalid", "verification of "+r.Path()+" failed: "+result.Problem)
		}
		results = append(results, result)
	}
	return c.record(ctx, op, func(o *operation.Operation) { o.Verified = results })
}

func (c *controller) check(ctx context.Context, r repository.Record) error {
	release, err := c.locks.acquire(ctx, lockKey(r))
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
	at, err := c.grant(ctx, r, repository.Grant{Access: repository.AccessRead})
	if err != nil {
		return err
	}
	result, checkErr := c.Jobs.Run(ctx, at.Location.Server, job.Job{Kind: job.Check, Targets: []job.Target{at}, IDs: idsOf(r.Backups)}, nil)
	err = c.revoke(ctx, r, checkErr, nil)
	// A server of an earlier version reports each failure as damage.
	damaged := result.Damaged && checkErr != nil && repository.ShowsDamage(checkErr.Error())
	switch {
	case damaged && !errors.As(err, new(storageError)):
		return errors.Join(err, c.Repositories.Change(ctx, r, func(now *repository.Record) { now.Problem = problemOf(checkErr, now.Problem) }))
	case err == nil && r.Problem != "" && disprovedByCheck(r.Problem):
		return c.Repositories.Change(ctx, r, func(now *repository.Record) { now.Problem = "" })
	}
	return err
}

// wasMissing reports whether the problem of a repository is that its storage did not have it.
func wasMissing(problem string) bool { return strings.Contains(problem, repository.ErrMissing.Error()) }

// problemOf returns the problem to store for the error of a check that shows damage. A repository that is
// missing keeps its known problem, which it still has when it is back.
func problemOf(checkErr error, known string) string {
	if wasMissing(checkErr.Error()) {
		return cmp.Or(known, repository.ErrMissing.Error())
	}
	return checkErr.Error()
}

// disprovedByCheck reports whether a good check ends the problem of a repository. Damaged data may be
// outside its sample. Earlier versions also stored errors that were no damage.
func disprovedByCheck(problem string) bool {
	return wasMissing(problem) || !repository.ShowsDamage(problem)
}

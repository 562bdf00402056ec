package volumes

import (
	"cmp"
	"context"
	"errors"
	"slices"
)

// toVerify returns the repositories with a backup of one of the sets, or of any, sorted by claim.
func toVerify(all map[string]repository, sets []string) (list []repository) {
	for _, r := range all {
		if r.Move == "" && slices.ContainsFunc(r.Backups, func(b Backup) bool { return len(sets) == 0 || slices.Contains(sets, b.Set) }) {
			list = append(list, r)
		}
	}
	slices.SortFunc(list, func(a, b repository) int { return cmp.Or(cmp.Compare(a.Claim, b.Claim), cmp.Compare(a.Name, b.Name)) })
	return list
}

// verify checks the repositories of an operation, and records the results.
func (c *controller) verify(ctx context.Context, op *operation) error {
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return err
	}
	list := toVerify(all, op.Sets)
	var results []Verified
	for i, r := range list {
		c.show(ctx, op, "%d of %d repositories done, verifying that of %s", i, len(list), r.Claim)
		result := Verified{Claim: r.Claim, Repository: r.path()}
		switch err := c.retry(ctx, func() error { return c.check(ctx, r) }); {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, errDeleted):
			continue
		case err != nil:
			result.Problem = err.Error()
			c.event(ctx, r.Claim, true, "VolumeBackupInvalid", "verification of "+r.path()+" failed: "+result.Problem)
		}
		results = append(results, result)
	}
	return c.record(ctx, op, func(o *operation) { o.Verified = results })
}

func (c *controller) check(ctx context.Context, r repository) error {
	release, err := c.locks.acquire(ctx, lockKey(r))
	if err != nil {
		return err
	}
	defer release()
	if r, err = c.Repositories.Get(ctx, r.Name); err != nil {
		return err
	}
	if len(r.Backups) == 0 {
		return errDeleted
	}
	at, err := c.grant(ctx, r, grant{Access: accessRead})
	if err != nil {
		return err
	}
	result, checkErr := c.Jobs.Run(ctx, at.Location.Server, job{Kind: jobCheck, Targets: []target{at}, IDs: idsOf(r.Backups)}, nil)
	err = c.revoke(ctx, r, checkErr, nil)
	// A server of an earlier version reports each failure as damage.
	damaged := result.Damaged && checkErr != nil && showsDamage(checkErr.Error())
	switch {
	case damaged && !errors.As(err, new(storageError)):
		return errors.Join(err, c.Repositories.Change(ctx, r, func(now *repository) { now.Problem = problemOf(checkErr, now.Problem) }))
	case err == nil && r.Problem != "" && disprovedByCheck(r.Problem):
		return c.Repositories.Change(ctx, r, func(now *repository) { now.Problem = "" })
	}
	return err
}

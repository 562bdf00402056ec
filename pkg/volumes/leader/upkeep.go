package leader

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/catalog"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// upkeepEvery is how often the leader reads the records for due checks and for problems.
const upkeepEvery = time.Minute

// upkeep does what the repositories need between the operations.
type upkeep struct {
	*controller
	paths    config.Paths
	settings func() config.Snapshots
	written  map[string][sha256.Size]byte // the versions of the catalogs, by repository
}

// run has a loop for each task, because a check can take hours.
func (u *upkeep) run(ctx context.Context) error {
	var loops errgroup.Group
	loops.Go(func() error {
		return poll.Loop{Every: upkeepEvery, Warning: "failed to update catalogs of volume backups"}.Run(ctx, u.updateCatalogs)
	})
	loops.Go(func() error {
		return poll.Loop{Every: upkeepEvery}.Run(ctx, func(ctx context.Context) error { return u.checkDue(ctx, time.Now()) })
	})
	loops.Go(func() error { return poll.Loop{Every: upkeepEvery, Changed: u.changed}.Run(ctx, u.reportProblems) })
	loops.Go(func() error {
		follow := func(ctx context.Context) error {
			return planning.For(u.Cluster).FollowRecoveries(ctx, u.epoch.ID, time.Now())
		}
		return poll.Loop{Every: upkeepEvery, Warning: "failed to move volumes after their recovery"}.Run(ctx, follow)
	})
	loops.Go(func() error { return poll.Loop{Every: upkeepEvery}.Run(ctx, u.findMissing) })
	loops.Go(func() error { return poll.Loop{Every: upkeepEvery}.Run(ctx, u.repeatPostponedPrune) })
	return loops.Wait()
}

// forEach calls do for each repository with backups, unless their server has left or does not respond.
func (u *upkeep) forEach(ctx context.Context, do func(repository.Record) error) error {
	all, err := u.Repositories.List(ctx)
	skip := map[repository.Location]bool{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		r := all[name]
		if !r.HasBackups() || skip[r.Location] {
			continue
		}
		failed := repository.IgnoreDeleted(do(r))
		gone := errors.Is(failed, job.ErrGone)
		skip[r.Location] = gone || errors.Is(failed, job.ErrUnreachable)
		if !gone {
			err = cmp.Or(err, failed)
		}
	}
	return err
}

// updateCatalogs writes the catalogs again after a rotation, and the first ones of format 3.
func (u *upkeep) updateCatalogs(ctx context.Context) error {
	before := u.written
	u.written = map[string][sha256.Size]byte{}
	return u.forEach(ctx, func(r repository.Record) error {
		version, err := catalog.Version(u.paths, r)
		if err == nil && version != before[r.Name] {
			err = u.updateCatalog(ctx, r)
		}
		if err == nil {
			u.written[r.Name] = version
		}
		return err
	})
}

func (u *upkeep) updateCatalog(ctx context.Context, r repository.Record) error {
	if !u.writes(r) {
		return nil
	}
	ctx, release, err := u.locks.borrow(ctx, lockKey(r))
	if err != nil {
		return err
	}
	defer release()
	_, err = u.survey(ctx, &r, job.Survey{Write: true})
	return err
}

// checkDue runs the checks that are due, one after another. The records get their results.
func (u *upkeep) checkDue(ctx context.Context, now time.Time) error {
	return u.forEach(ctx, func(r repository.Record) error {
		read, due := r.DueCheck(time.Duration(u.settings().CheckDataEvery), now)
		if !due {
			return nil
		}
		defer u.changed.Send()
		if err := u.retry(ctx, func() error { return u.check(ctx, r, &read) }); err != nil {
			return err
		}
		return u.updateCatalog(ctx, r) // it can vanish like any other file
	})
}

// findMissing notices a disk that has returned. Requests to a bucket cost money, so that waits for its next check.
func (u *upkeep) findMissing(ctx context.Context) error {
	back, err := u.FindMissing(ctx, func(r repository.Record) bool { return !r.Location.InBucket() })
	for _, r := range back {
		log.G(ctx).WithField("name", r.Claim).WithField("path", r.Path()).Info("found missing volume backups again")
		u.changed.Send()
	}
	return err
}

package leader

import (
	"context"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// longFreezeEvery is how long a volume lacks a consistent backup before its pods get hook.LongPause, and also the
// time until they get it again.
const longFreezeEvery = 24 * time.Hour

// freezePast is what decides whether the pods of a volume get a long freeze.
type freezePast struct {
	// consistent is the time of the newest consistent backup, or else that of the creation of the claim.
	consistent time.Time
	long       time.Time
}

// freezePastOf reads the records of a volume. A date in the future is from a wrong clock, and does not count.
func freezePastOf(v volumes.Volume, all map[string]repository.Record, now time.Time) (past freezePast) {
	later := func(known, other time.Time) time.Time {
		if other.After(known) && other.Before(now.Add(time.Hour)) {
			return other
		}
		return known
	}
	for _, r := range all {
		past.long = later(past.long, r.LongFreeze)
		for _, b := range r.Backups {
			if r.HasBackups() && !b.FreezeFailed() {
				past.consistent = later(past.consistent, b.Time)
			}
		}
	}
	if past.consistent.IsZero() {
		past.consistent = later(past.consistent, v.Claim.CreationTimestamp.Time)
	}
	return past
}

// isLongFreezeDue reports whether one volume of a group needs a long freeze, and none has had one recently.
func isLongFreezeDue(group []freezePast, now time.Time) bool {
	needs := slices.ContainsFunc(group, func(p freezePast) bool { return now.Sub(p.consistent) >= longFreezeEvery })
	had := slices.ContainsFunc(group, func(p freezePast) bool { return now.Sub(p.long) < longFreezeEvery })
	return needs && !had
}

// limitFreeze sets how long the pods of a group may be frozen. The repositories are those for its next backups. They
// record a long freeze before it begins, so that neither a failed job nor another leader repeats it.
func (c *controller) limitFreeze(ctx context.Context, plans []hook.Plan, group []freezePast, repositories []repository.Record) error {
	now := time.Now()
	isLong := hook.MayFreeze(plans) && isLongFreezeDue(group, now)
	if isLong {
		hook.Lengthen(plans)
	}
	hook.FitProbes(plans)
	for i, r := range repositories {
		last := group[i].long // the repository that has this date can expire
		if isLong {
			last = now
		}
		if r.LongFreeze.Equal(last) {
			continue
		}
		if err := c.Repositories.Change(ctx, r, func(stored *repository.Record) { stored.LongFreeze = last }); err != nil {
			return err
		}
	}
	return nil
}

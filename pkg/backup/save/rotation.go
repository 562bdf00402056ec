package save

import (
	"context"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// followRotations saves a snapshot after each rotation of the keys, until ctx ends. Until then, a recovery needs the
// old token. So this snapshot has no volumes, and does not wait for a scheduled one that is copying them.
func (s *Scheduler) followRotations(ctx context.Context, c *apiClient) {
	var keys rotations
	var due time.Time
	_ = poll.Loop{Every: checkInterval}.Run(ctx, func(ctx context.Context) error { // ends only with ctx
		due = s.saveAfterRotation(ctx, c, &keys, due)
		return nil
	})
}

// saveAfterRotation returns when it has to try again, or zero.
func (s *Scheduler) saveAfterRotation(ctx context.Context, c *apiClient, keys *rotations, due time.Time) time.Time {
	from := s.source()
	if keys.happened(from.Owner) {
		due = s.now()
	}
	if due.IsZero() || s.now().Before(due) {
		return due
	}
	from.Snapshots.Volumes = false
	if err := s.saveScheduledOf(ctx, c, from); err != nil {
		return s.now().Add(retryInterval)
	}
	return time.Time{}
}

package node

import (
	"context"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// recordInterval is the longest time between records of the ages. A restart makes an entry younger by at most that,
// and so does a listing.
const recordInterval = 10 * time.Minute

// age returns for how long kelp has run since an entry came to the trash. It never uses the wall clock,
// because a start with a clock that is ahead looks the same as a start after a long downtime.
func (s *Sweeper) age(e volumedir.Entry, now time.Time) time.Duration {
	return now.Sub(s.deleted[e.ID])
}

// recordAges lets the ages outlast a restart. After a failure, entries only stay longer.
func (s *Sweeper) recordAges(ctx context.Context, now time.Time) {
	if now.Sub(s.recorded) < min(recordInterval, max(s.Keep()/100, sweepInterval)) {
		return
	}
	s.recorded = now
	for _, e := range s.entries {
		if err := s.trash.SetAge(e, s.age(e, now)); err != nil {
			log.G(ctx).WithError(err).Debug("failed to record age of volume in the trash")
		}
	}
}

package primary

import (
	"context"
	"errors"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// watchDisk looks at the disk of the volumes until ctx is done. Without pairs, it sleeps.
func (s *Sources) watchDisk(ctx context.Context) {
	_ = poll.Loop{Changed: s.started}.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) { // ends with ctx
		s.mu.Lock()
		idle := len(s.all) == 0
		s.mu.Unlock()
		if idle {
			s.disk.Reset()
			return 0, nil
		}
		return s.disk.Look(ctx), nil
	})
}

// DiskDied returns when the disk of the volumes began to fail if it is dead, and otherwise zero.
func (s *Sources) DiskDied() time.Time {
	if state := s.disk.State(); state.Dead() {
		return state.Failing
	}
	return time.Time{}
}

func (l *link) diskFails() bool { return !l.disk.State().Failing.IsZero() }

// mayArm reports whether the copy may be promoted without a person. A copy does not age while the disk
// refuses all writes.
func (s *source) mayArm() bool {
	last := s.sender.last()
	failing := s.disk.State().Failing
	wasCurrent := !failing.IsZero() && failing.Sub(last.current) < standby.MaxLag
	return s.auto.Load() && (last.fit() || wasCurrent)
}

// doubtDisk asks for a check of the disk after a copy that has failed on this side. btrfs does not count
// each kind of I/O error.
func (s *source) doubtDisk(err error) {
	if err != nil && !errors.As(err, new(standbyError)) && s.lease.Bound() {
		s.disk.Doubt()
	}
}

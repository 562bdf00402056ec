package primary

import (
	"context"
	"errors"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// idleInterval is the time between looks at the disk of a node without pairs, where no failover depends on it.
const idleInterval = 10 * time.Second

// watchDisk looks at the disk of the volumes, and reports its problem, until ctx is done.
func (s *Sources) watchDisk(ctx context.Context) {
	_ = poll.Loop{Changed: s.started}.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) { // ends with ctx
		pause := s.disk.Look(ctx)
		health.Report(ctx, health.VolumeDiskDead, s.disk.Problem())
		if !s.hasPairs() {
			return idleInterval, nil
		}
		return pause, nil
	})
}

func (s *Sources) hasPairs() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.all) > 0
}

// DiskDied returns when the disk of the volumes began to fail if it is dead and has pairs, and otherwise zero.
func (s *Sources) DiskDied() time.Time {
	if state := s.disk.State(); state.Dead() && s.hasPairs() {
		return state.Failing
	}
	return time.Time{}
}

// DiskFails reports whether the disk of the volumes is dead, or its last write has failed with an I/O error.
func (s *Sources) DiskFails() bool { return !s.disk.State().Failing.IsZero() }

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

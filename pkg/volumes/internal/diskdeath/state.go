package diskdeath

import (
	"time"

	"github.com/kelp-project/kelp/pkg/host/disks"
)

// deadAfter is the number of checks that must fail with I/O errors, without a success between them.
const deadAfter = 3

// check is the result of a synced write.
type check struct {
	at        time.Time
	condition disks.Condition
	// newErrors is the number of I/O errors that btrfs has counted since the disk last worked.
	newErrors uint64
	// lacksSpace is set if the file system beneath a loop file is full, or just was.
	lacksSpace bool
}

// State is what the checks have shown since the disk last worked.
type State struct {
	// Failing is when a write first failed with an I/O error, or zero.
	Failing time.Time

	failures int
	// explained stays set when space returns, because btrfs stays read-only until it is mounted again.
	explained bool
}

// Dead reports whether the I/O errors have repeated.
func (s State) Dead() bool { return s.failures >= deadAfter }

func (s State) after(c check) State {
	// After I/O errors, btrfs refuses all writes as read-only. Its counters tell that from a remount.
	hasAborted := c.condition == disks.ReadOnly && c.newErrors > 1
	switch {
	case c.condition == disks.Working, c.condition == disks.Full && !c.lacksSpace:
		return State{}
	case s.explained, c.lacksSpace && !s.Dead():
		return State{explained: true}
	case c.condition == disks.Failing, hasAborted:
		if s.failures == 0 {
			s.Failing = c.at
		}
		s.failures++
	}
	return s
}

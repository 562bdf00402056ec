package diskdeath

import (
	"time"

	"golang.org/x/sys/unix"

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
	// aborted is set if btrfs has made itself read-only. Its reason is 0 if the log of the kernel lacks it.
	aborted bool
	reason  unix.Errno
	// vanished is set if all devices beneath the file system are gone.
	vanished bool
	// lacksSpace is set if the file system beneath a loop file is full, or just was.
	lacksSpace bool
}

// blamesDisk reports whether the write has failed because of the device.
func (c check) blamesDisk() bool {
	switch {
	case c.condition == disks.Unresponsive:
		return false // a device with several paths can hold its requests until one returns
	case c.vanished:
		return true
	case c.reason == unix.ENOSPC, c.reason == unix.EDQUOT:
		return false // after any abort, a write can fail with an I/O error
	case c.condition == disks.Failing:
		return true
	case !c.aborted:
		return false
	}
	// btrfs does not count each kind of I/O error, and the log does not keep each record.
	return c.reason == unix.EIO || c.newErrors > 1
}

// State is what the checks have shown since the disk last worked.
type State struct {
	// Failing is when a write first failed with an I/O error, or when the disk was found to have vanished.
	// Otherwise it is zero.
	Failing time.Time

	failures int
	// explained stays set when space returns, because btrfs stays read-only until it is mounted again.
	explained bool
}

// Dead reports whether the I/O errors have repeated, or the disk has vanished together with its mount.
func (s State) Dead() bool { return s.failures >= deadAfter }

func (s State) after(c check) State {
	isExplained := s.explained || c.lacksSpace && !s.Dead()
	switch {
	case c.condition == disks.Working, c.condition == disks.Full && !c.lacksSpace:
		return State{}
	case isExplained && !c.vanished:
		return State{explained: true}
	case c.blamesDisk():
		if s.failures == 0 {
			s.Failing = c.at
		}
		s.failures++
	}
	return s
}

package standby

import (
	"time"

	"golang.org/x/sys/unix"
)

const (
	// CopyInterval is the time between the starts of two copies.
	CopyInterval = 10 * time.Second
	// MaxLag is how far a copy may be behind for an automatic promotion.
	MaxLag = time.Minute

	// RenewInterval is the time between two requests for the lease.
	RenewInterval = 5 * time.Second
	// LeaseTime is how long the pods may run, from a request that the standby has answered.
	LeaseTime = 20 * time.Second
	// QuietTime is how long the standby waits after its last answer. The primary has the difference to
	// freeze its pods.
	QuietTime = 30 * time.Second
)

// Clock returns the time since an arbitrary moment. Nobody can set it.
type Clock func() time.Duration

// Uptime is the Clock of a machine. Unlike Go's own, it also counts while the machine is suspended.
func Uptime() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &now) // fails only for an unknown clock
	return time.Duration(now.Nano())
}

// Grantor is the standby's side of a lease. It is not safe for concurrent use.
type Grantor struct {
	// Closed must be on the disk before it is set.
	Closed bool
	// Answered is the last answer, or the start of the process, which does not know the answers before it.
	Answered time.Duration
}

// Grant reports whether the standby answers a request.
func (g *Grantor) Grant(now time.Duration) bool {
	if g.Closed {
		return false
	}
	g.Answered = now
	return true
}

// Expired reports whether no lease is left, and none can follow.
func (g *Grantor) Expired(now time.Duration) bool { return g.Closed && now-g.Answered >= QuietTime }

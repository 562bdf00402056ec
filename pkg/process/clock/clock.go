// Package clock sets a system clock that has lost the time, and detects when it is set back.
//
// Tokens that controllers have requested are then not valid yet. The API server rejects them, and
// the controllers request no others before these expire. So a server has to restart.
package clock

import (
	"context"
	"sync"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// checkInterval is how often Run checks the clock.
	checkInterval = 5 * time.Second
	// tolerance is how far the clock may go back without a restart. The API server accepts tokens
	// that are issued as far in the future.
	tolerance = time.Minute
)

// Monitor compares the system clock with the monotonic one. It is safe for concurrent use.
type Monitor struct {
	interval time.Duration
	offset   func() time.Duration // how much more time has passed on the system clock

	mu  sync.Mutex
	max time.Duration // the largest offset so far
}

// New returns a monitor that starts now.
func New() *Monitor {
	began := time.Now()
	return &Monitor{interval: checkInterval, offset: func() time.Duration {
		now := time.Now()
		return now.Round(0).Sub(began.Round(0)) - now.Sub(began)
	}}
}

// WentBack reports whether the clock was set back, and logs a warning if it was.
func (m *Monitor) WentBack(ctx context.Context) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.offset()
	m.max = max(m.max, now)
	back := m.max - now
	if back <= tolerance {
		return false
	}
	log.G(ctx).WithField("duration", back.Round(time.Second)).Warn("clock jumped backwards, restarting so that issued tokens are valid")
	return true
}

// Run calls restart when the clock was set back. It returns when ctx is done.
func (m *Monitor) Run(ctx context.Context, restart func()) error {
	for poll.Pause(ctx, m.interval); ctx.Err() == nil; poll.Pause(ctx, m.interval) {
		if m.WentBack(ctx) {
			restart()
			<-ctx.Done()
		}
	}
	return nil
}

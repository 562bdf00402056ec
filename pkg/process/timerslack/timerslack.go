package timerslack

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// idleSlack is how late a timer of the idle process may be.
	idleSlack = 50 * time.Millisecond
	// busyShare is the share of a core from which the process is busy. One garbage collection within
	// loadPeriod stays below it.
	busyShare = 0.6
	// busyRequests is the number of requests within loadPeriod from which it is busy, too. Slack also
	// lengthens the short pauses of Go's runtime, which delays the slowest requests.
	busyRequests = 10
	// loadPeriod is the time over which the load is measured.
	loadPeriod = time.Second
	// childPeriod replaces it after the start of a child. An idle node starts some each minute.
	childPeriod = 300 * time.Millisecond
	// workTime outlasts the second after which the scheduler checks a new claim.
	workTime = 2 * time.Second
	// restoreTimeout is how long children wait while the slack cannot be taken back.
	restoreTimeout = 10 * time.Second
)

var (
	requests atomic.Uint64
	lastSlot atomic.Int64 // of a request
	workEnd  atomic.Pointer[time.Time]
)

// CountRequest records a request to this process. Timers are precise while there are many.
// Those within one poll.Interval count once, because idle controllers send bursts.
func CountRequest() {
	slot := time.Now().UnixNano() / int64(poll.Interval)
	if previous := lastSlot.Swap(slot); previous != slot {
		requests.Add(1)
	}
}

// ExpectWork makes the timers precise for workTime. It is for work that a user waits for, and that consists of pauses.
func ExpectWork() { workEnd.Store(new(time.Now().Add(workTime))) }

func isWorkExpected() bool {
	end := workEnd.Load()
	return end != nil && time.Now().Before(*end)
}

// Merger merges timers whenever the process is idle.
type Merger struct {
	Disabled bool // leaves all timers precise
}

// Run merges timers until ctx is done. If it fails, threads may have kept their slack, and the next
// run begins by restoring them.
func (m Merger) Run(ctx context.Context) error {
	if !m.Disabled {
		precise, err := originalSlack()
		if err == nil {
			return follow(ctx, precise)
		}
		log.G(ctx).WithError(err).Debug("failed to set timer slack, timers are not merged")
	}
	<-ctx.Done()
	return nil
}

// originalSlack returns the slack with which the process started, or an error if it could not restore it.
var originalSlack = sync.OnceValues(func() (time.Duration, error) {
	precise, err := ownSlack()
	if err != nil {
		return 0, err
	}
	// Without CAP_SYS_NICE, a thread could change its own slack, and no other could restore it.
	return precise, setAll(precise)
})

func follow(ctx context.Context, precise time.Duration) error {
	if err := restore(ctx, precise); err != nil {
		return err
	}
	period := loadPeriod
	wait := func() {
		awaitWork(ctx)
		if childWaits() {
			period = childPeriod
		}
	}
	for ctx.Err() == nil {
		before := readLoad()
		poll.Pause(ctx, period)
		period = loadPeriod
		if readLoad().busySince(before) || isWorkExpected() {
			continue
		}
		if err := withSlack(ctx, precise, wait); err != nil {
			return err
		}
	}
	return nil
}

// withSlack calls wait while all threads have idleSlack, and no child can start.
func withSlack(ctx context.Context, precise time.Duration, wait func()) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	err := setAll(idleSlack)
	if err == nil {
		wait()
	}
	return errors.Join(err, restore(ctx, precise))
}

// restore makes all timers precise. It outlasts a short lack of file descriptors or memory.
func restore(ctx context.Context, precise time.Duration) error {
	err := poll.Until(context.WithoutCancel(ctx), restoreTimeout, func(context.Context) error { return setAll(precise) })
	if err != nil {
		return fmt.Errorf("restore precise timers, without which those of new containers can be %s late: %w", idleSlack, err)
	}
	return nil
}

// awaitWork returns when the process wants to start a child, is busy or expects work, or when ctx is done.
func awaitWork(ctx context.Context) {
	before := readLoad()
	for ctx.Err() == nil && !childWaits() && !isWorkExpected() {
		poll.Pause(ctx, poll.Interval)
		if time.Since(before.at) < loadPeriod && requests.Load()-before.requests < busyRequests {
			continue
		}
		now := readLoad()
		if now.busySince(before) {
			return
		}
		before = now
	}
}

// childWaits reports whether a goroutine waits to start a child. It then blocks further readers.
func childWaits() bool {
	if !syscall.ForkLock.TryRLock() {
		return true
	}
	syscall.ForkLock.RUnlock()
	return false
}

// load is the work of the process until a time.
type load struct {
	at       time.Time
	cpu      time.Duration
	requests uint64
}

func readLoad() load {
	var own syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &own) // fails only for invalid arguments
	return load{at: time.Now(), cpu: time.Duration(own.Utime.Nano() + own.Stime.Nano()), requests: requests.Load()}
}

func (l load) busySince(before load) bool {
	if l.requests-before.requests >= busyRequests {
		return true
	}
	return (l.cpu - before.cpu).Seconds() > busyShare*l.at.Sub(before.at).Seconds()
}

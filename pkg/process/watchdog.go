package process

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/coreos/go-systemd/v22/daemon"
	"k8s.io/apimachinery/pkg/util/wait"
)

// Watchdog sends systemd's watchdog notifications if the unit has a WatchdogSec. It starts before
// the supervisor: after a restart in place systemd continues to expect notifications.
type Watchdog struct {
	alive atomic.Pointer[func() bool]
	stop  context.CancelFunc
	done  sync.WaitGroup
}

// StartWatchdog starts sending notifications. The caller must call Stop.
func StartWatchdog() *Watchdog {
	ctx, cancel := context.WithCancel(context.Background())
	w := &Watchdog{stop: cancel}
	w.SetCheck(func() bool { return true })
	w.done.Go(func() { notifyAlive(ctx, func() bool { return (*w.alive.Load())() }) })
	return w
}

// SetCheck sets the function that reports whether the process is alive. No notification is sent
// while it blocks.
func (w *Watchdog) SetCheck(alive func() bool) { w.alive.Store(&alive) }

// Stop stops the notifications.
func (w *Watchdog) Stop() {
	w.stop()
	w.done.Wait()
}

// notifyAlive sends a notification whenever alive returns true, until ctx is done. It returns at
// once if the unit has no WatchdogSec.
func notifyAlive(ctx context.Context, alive func() bool) {
	if watchdogLimit == 0 {
		return
	}
	// sd_watchdog_enabled(3) recommends half of the limit. A third tolerates a delay.
	wait.UntilWithContext(ctx, func(context.Context) {
		if alive() {
			Notify(daemon.SdNotifyWatchdog)
		}
	}, watchdogLimit/3)
}

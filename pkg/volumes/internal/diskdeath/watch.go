package diskdeath

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sys/unix"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

const (
	// lookInterval is short, so that a shortage of space is seen before something ends it.
	lookInterval = time.Second
	// checkInterval is the time between writes to a disk that is in doubt.
	checkInterval = 5 * time.Second
	// patience is how long a look waits for the disk.
	patience = 30 * time.Second
)

// Watch follows the disk of a directory. It writes only after a sign of trouble. Only one call of Look or
// Reset may run at a time; the other methods are safe for concurrent use.
type Watch struct {
	Dir string

	state   atomic.Pointer[State]
	doubted atomic.Bool

	known    bool     // the following fields are set
	baseline uint64   // the errors that btrfs had counted when the disk last worked
	files    []string // those of the loop devices beneath the directory
	wasFull  bool     // the last look found no space for one of them
}

// State returns the result of the last look.
func (w *Watch) State() State { return ptr.Deref(w.state.Load(), State{}) }

// Doubt makes the next look write to the disk.
func (w *Watch) Doubt() { w.doubted.Store(true) }

// Reset forgets all about the disk.
func (w *Watch) Reset() {
	w.known = false
	w.state.Store(nil)
}

// Look updates the state, and returns when the next look is due.
func (w *Watch) Look(ctx context.Context) time.Duration {
	counted, err := w.countErrors(ctx)
	if errors.Is(err, unix.ENOTTY) || errors.Is(err, fs.ErrNotExist) {
		w.Reset() // it is not mounted
		return checkInterval
	}
	if err == nil && (!w.known || counted < w.baseline) {
		w.known = true
		w.baseline = counted
		w.files = loopFilesBeneath(w.Dir)
	}
	c := check{lacksSpace: w.lacksSpace(ctx)}
	before := w.State()
	doubted := w.doubted.Swap(false)
	isCalm := err == nil && counted == w.baseline && before == State{} && !doubted
	if isCalm || !w.known {
		return lookInterval
	}
	c.condition = disks.ConditionOf(disk.CheckWrite(ctx, w.Dir, patience))
	c.at = time.Now()
	c.lacksSpace = w.lacksSpace(ctx) || c.lacksSpace
	if err == nil {
		c.newErrors = counted - w.baseline
	}
	if err == nil && c.condition == disks.Working {
		w.baseline = counted
		w.files = loopFilesBeneath(w.Dir)
	}
	now := before.after(c)
	w.state.Store(&now)
	if now.Dead() && !before.Dead() {
		log.G(ctx).WithField("path", w.Dir).Error("disk of volumes keeps failing with I/O errors")
	}
	return checkInterval
}

func (w *Watch) countErrors(ctx context.Context) (uint64, error) {
	return disk.Ask(ctx, disk.Request{Dir: w.Dir, Operation: "count errors of", Limit: patience}, func() (sum uint64, _ error) {
		found, err := disks.ReadBtrfs(w.Dir)
		for _, device := range found.Errors {
			sum += device.Write + device.Read + device.Flush
		}
		return sum, err
	})
}

// lacksSpace reports whether a loop file could not grow at this call, or at the one before.
func (w *Watch) lacksSpace(ctx context.Context) bool {
	before := w.wasFull
	w.wasFull = slices.ContainsFunc(w.files, func(file string) bool { return mayBeFull(ctx, file) })
	return before || w.wasFull
}

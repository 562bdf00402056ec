package primary

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/volumes/internal/freezer"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// fenceInterval is the time between looks at a lease. Without one, each look also finds the pods that
// were just starting, or that something else has thawed.
const fenceInterval = time.Second

// fence stops the pods of a volume while they may not run.
type fence struct {
	*link
	lease   *standby.Holder
	wake    wakeup.Signal
	changed func()

	frozen  atomic.Bool // it has frozen a pod
	leaving atomic.Bool // kelp stops
	parked  atomic.Bool // the parkedMarker may exist

	mu sync.Mutex // is held while pods are frozen or thawed
	// thawed is false at the start, because an earlier process may have frozen them.
	thawed bool
}

// permits reports whether the pods may run.
func (f *fence) permits() bool {
	if f.parked.Load() {
		return false
	}
	unguarded := f.leaving.Load() && f.lease.Bound()
	if f.lease.MayRun() && !unguarded {
		return true
	}
	return !f.lease.Deposed() && f.has(resumedMarker)
}

func (f *fence) run(ctx context.Context) {
	loop := poll.Loop{Changed: f.wake, Backoff: poll.Backoff{Min: poll.Interval, Max: fenceInterval}}
	_ = loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) { // ends with ctx
		return fenceInterval, f.enforce(ctx)
	})
}

func (f *fence) enforce(ctx context.Context) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	decided := f.lease.MayRun() || f.lease.Deposed()
	if decided && f.has(resumedMarker) {
		if err := atomicfile.Remove(f.file(resumedMarker)); err != nil {
			log.G(ctx).WithError(err).Debug("failed to end resumption of volume")
		}
	}
	switch {
	case f.permits():
		return f.thaw(ctx)
	case f.lease.Deposed():
		return f.kill(ctx)
	}
	return f.freeze(ctx)
}

// leave puts the pods into the state in which they can stay without kelp.
func (f *fence) leave(ctx context.Context) {
	f.leaving.Store(true)
	if err := poll.Until(context.WithoutCancel(ctx), fenceInterval/2, f.enforce); err != nil {
		log.G(ctx).WithError(err).Error("failed to freeze or thaw pods of volume")
	}
}

// lift ends the fence of a pair that has ended. Pods without a lease are killed, because the record no
// longer says whether another node has taken over. The kubelet starts those that are still wanted.
func (f *fence) lift(ctx context.Context) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.permits() {
		return f.thaw(ctx)
	}
	return f.kill(ctx)
}

func (f *fence) holder() freezer.Holder { return freezer.Holder{Kind: freezer.Fence, ID: f.ID} }

// pods returns the pods with the volume. After an error, it has the ones that were found.
func (f *fence) pods() (list []freezer.Pod, _ error) {
	uids, err := f.machine.storage().PodsWith(f.Directory)
	for _, uid := range uids {
		if pod, err := f.machine.freezer().Find(uid); err == nil { // otherwise the pod has ended
			list = append(list, pod)
		}
	}
	return list, err
}

func (f *fence) freeze(ctx context.Context) error {
	f.thawed = false
	list, unlisted := f.pods()
	if err := f.machine.freezer().Hold(f.holder(), list...); err != nil {
		return err
	}
	if len(list) > 0 && f.setFrozen(true) {
		log.G(ctx).WithField("node", f.Standby).Warn("froze pods of volume, because its standby may take over")
	}
	return unlisted
}

func (f *fence) thaw(ctx context.Context) error {
	if f.thawed {
		return nil
	}
	list, err := f.pods()
	if err := f.machine.freezer().Release(f.holder(), list...); err != nil {
		return err
	}
	f.thawed = err == nil
	if f.setFrozen(false) {
		log.G(ctx).Info("thawed pods of volume")
	}
	return err
}

func (f *fence) kill(ctx context.Context) error {
	f.thawed = false
	list, unlisted := f.pods()
	if err := f.machine.freezer().Kill(f.holder(), list...); err != nil {
		return err
	}
	if f.setFrozen(false) {
		log.G(ctx).Warn("killed frozen pods of volume, because another node may have it")
	}
	return unlisted
}

// setFrozen reports whether the state is new.
func (f *fence) setFrozen(frozen bool) bool {
	was := f.frozen.Swap(frozen)
	if was != frozen {
		f.changed()
	}
	return was != frozen
}

// problem returns the problem of frozen pods, or nil.
func (f *fence) problem() error {
	if !f.frozen.Load() {
		return nil
	}
	return health.Problem{
		Code: health.VolumeFrozen, Object: f.Claim,
		Cause:  fmt.Sprintf("the pods of %s are frozen: %s reaches neither its standby %s nor a server with quorum", f.Claim, f.Primary, f.Standby),
		Remedy: fmt.Sprintf("repair the network or the servers; only if %s is off, run on %s: kelp volume resume %s", f.Standby, f.Primary, f.Claim),
	}
}

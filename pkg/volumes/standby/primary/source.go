package primary

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/volumes/internal/diskdeath"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// stopTimeout limits the last copy and the release of the lease. A component has five seconds to stop.
const stopTimeout = 3500 * time.Millisecond

// source is this node's side of a pair.
type source struct {
	*link
	lease  *standby.Holder
	sender *sender
	fence  *fence
	renew  wakeup.Signal

	started atomic.Bool
	auto    atomic.Bool

	// leasing is held while the lease is renewed or parked.
	leasing sync.Mutex
	// rebootBy is the time on the machine's clock until which it expects a reboot.
	rebootBy atomic.Int64
	// confirmed is set while the record is known to be parked.
	confirmed atomic.Bool
}

func newSource(m Machine, a standby.Assignment, disk *diskdeath.Watch, changed func()) *source {
	l := &link{Pair: a.Pair, machine: m, disk: disk}
	lease := standby.NewHolder(l, m.Now, l.has(boundMarker))
	s := &source{link: l, lease: lease, sender: &sender{link: l}, renew: wakeup.New()}
	s.fence = &fence{link: l, lease: lease, changed: changed, wake: wakeup.New()}
	s.fence.parked.Store(l.has(parkedMarker))
	s.auto.Store(a.Auto)
	return s
}

func (s *source) describe() standby.Source {
	last := s.sender.last()
	found := standby.Source{Auto: s.auto.Load(), Armed: s.lease.Armed(), Current: last.current}
	if last.err != nil {
		found.Problem = last.err.Error()
		found.OfStandby = errors.As(last.err, new(standbyError))
	}
	return found
}

// run returns when the pair has ended, or ctx is done.
func (s *source) run(ctx context.Context) {
	life, end := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { s.fence.run(life) })
	running.Go(func() { s.sender.run(life, s.copied) })
	s.hold(life)
	end()
	if ctx.Err() != nil {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
		defer cancel()
		s.stop(last)
		running.Wait()
		return
	}
	running.Wait()
	_ = poll.Retry(ctx, "failed to end standby copy, retrying", poll.Backoff{}, s.remove) // the next start continues
}

// copied lets the lease follow the result of a copy at once.
func (s *source) copied(err error) {
	s.doubtDisk(err)
	if err != nil || !s.lease.Armed() {
		s.renew.Send()
	}
}

// hold keeps the lease until the pair has ended. A pair that works does not read its record: its standby
// stops answering before it ends.
func (s *source) hold(ctx context.Context) {
	over := poll.Permanent(errors.New("the pair has ended"))
	loop := poll.Loop{Every: standby.RenewInterval, Changed: s.renew, Backoff: poll.Backoff{Min: time.Second}}
	_ = loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		pause := s.parkIfDue(ctx)
		if ctx.Err() != nil { // a release would undo a parking that stop can complete
			return 0, nil
		}
		s.leasing.Lock()
		defer s.leasing.Unlock()
		last := s.sender.last()
		err := s.tend(ctx)
		s.fence.wake.Send()
		if err == nil && last.err != nil && !s.lease.Bound() {
			err = s.lease.Refresh(ctx)
			s.fence.wake.Send()
		}
		if s.lease.Over() {
			return 0, over
		}
		return pause, err
	})
}

// stop frees the record and sends a last copy, unless the pair is parked. Pods that still need a lease are
// frozen, because nobody would stop them in time.
func (s *source) stop(ctx context.Context) {
	if s.parksAtStop(ctx) {
		return
	}
	s.leasing.Lock()
	defer s.leasing.Unlock()
	var sending sync.WaitGroup
	defer sending.Wait()
	if s.sender.last().fit() {
		sending.Go(func() { _ = s.sender.copy(ctx) }) // the previous copy stays
	}
	if err := poll.Forever(ctx, s.lease.Release); err != nil {
		log.G(ctx).WithError(err).Warn("failed to give up lease of volume")
	}
	s.fence.leave(ctx)
}

// remove deletes what is left of a pair that has ended.
func (s *source) remove(ctx context.Context) error {
	if err := s.fence.lift(ctx); err != nil {
		return err
	}
	// A full disk must get the space of the snapshots. Without the history, the last copy does not expire.
	if err := errors.Join(s.record(volumedir.Mark{}), s.machine.storage().PruneHistories()); err != nil {
		log.G(ctx).WithError(err).Warn("failed to record history of standby copy")
	}
	if err := s.machine.storage().DropPair(ctx, volumedir.Sending, s.ID); err != nil {
		return err
	}
	log.G(ctx).WithField("node", s.Standby).Info("stopped copying volume to standby")
	return nil
}

package primary

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

const (
	// rebootTimeout is how long pairs stay parked for a reboot that does not come. It covers parkTimeout
	// and a graceful shutdown.
	rebootTimeout = 5 * time.Minute
	// parkTimeout limits the wait for the pods, the lease and the last copy. It is below standby.MaxLag,
	// by which the leader recognizes that copy.
	parkTimeout = 45 * time.Second
)

// ExpectReboot says whether the machine is about to reboot. If so, armed pairs are parked as soon as
// their pods have ended. If not, parked pairs return to their pods.
func (s *Sources) ExpectReboot(expected bool) {
	var until time.Duration
	if expected {
		until = s.machine.Now() + rebootTimeout
	}
	list, _ := s.list() // Run reports the others
	for _, one := range list {
		one.rebootBy.Store(int64(until))
		one.renew.Send()
	}
}

// Park follows ExpectReboot and a drain. It keeps the pairs that may be armed so across the reboot, and
// returns an error unless that has worked for all of them, and for each of the required claims.
func (s *Sources) Park(ctx context.Context, required []string) error {
	list, err := s.list()
	failed := []error{err}
	list = slices.DeleteFunc(list, func(one *source) bool { return !one.auto.Load() || one.lease.Deposed() })
	for _, claim := range required {
		if !slices.ContainsFunc(list, func(one *source) bool { return one.Claim == claim }) {
			failed = append(failed, fmt.Errorf("claim %s: %w", claim, standby.ErrNotArmed))
		}
	}
	park := func(ctx context.Context, one *source) (struct{}, error) {
		return struct{}{}, poll.Until(ctx, parkTimeout, one.park)
	}
	for _, a := range fanout.Ask(ctx, list, 0, park) {
		if a.Err != nil {
			failed = append(failed, fmt.Errorf("claim %s: %w", a.Machine.Claim, a.Err))
		}
	}
	return errors.Join(failed...)
}

func (s *source) expectsReboot() bool { return s.machine.Now() < time.Duration(s.rebootBy.Load()) }

// park keeps pods from the volume, sends its last writes, and marks the record. After an error, tend undoes
// what it has done.
func (s *source) park(ctx context.Context) error {
	s.leasing.Lock()
	defer s.leasing.Unlock()
	if s.confirmed.Load() {
		return nil
	}
	if !s.lease.Armed() {
		return standby.ErrNotArmed
	}
	storage := s.machine.storage()
	if err := storage.CheckUnused(s.Directory); err != nil { // the fence would freeze these pods
		return err
	}
	s.fence.parked.Store(true)
	if err := atomicfile.Write(s.file(parkedMarker), nil, 0o600); err != nil {
		return err
	}
	if err := storage.CheckUnused(s.Directory); err != nil { // one may have started meanwhile
		return err
	}
	if _, err := s.sender.sendAll(ctx); err != nil {
		return err
	}
	if err := s.lease.Park(ctx); err != nil {
		return err
	}
	s.confirmed.Store(true)
	log.G(ctx).WithField("name", s.Claim).WithField("node", s.Standby).Info("standby copy stays armed during reboot")
	return nil
}

// parkIfDue parks the pair during a shutdown without a drain. It returns the pause until the next attempt,
// or 0. The stop of kelp would often be too short for that.
func (s *source) parkIfDue(ctx context.Context) time.Duration {
	if !s.expectsReboot() || !s.auto.Load() {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, parkTimeout)
	defer cancel()
	_ = s.park(ctx) // Park or parksAtStop reports a failure that lasts
	return time.Second
}

// parksAtStop makes a last attempt, and reports whether the pair is parked.
func (s *source) parksAtStop(ctx context.Context) bool {
	mayFailOver := s.auto.Load() || s.confirmed.Load()
	if !s.expectsReboot() || !mayFailOver {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, stopTimeout/2) // a release may have to follow
	defer cancel()
	err := s.park(ctx)
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to keep standby copy armed during reboot")
	}
	return err == nil
}

// tend renews the lease, or ends a parking that is over.
func (s *source) tend(ctx context.Context) error {
	switch {
	case !s.fence.parked.Load():
		return s.lease.Renew(ctx, s.mayArm())
	case s.confirmed.Load() && s.expectsReboot():
		return nil
	}
	return s.unpark(ctx)
}

// unpark lets the pods start once the record is free. An answer of the standby would not suffice, because
// the leader would still take its copy for complete.
func (s *source) unpark(ctx context.Context) error {
	s.confirmed.Store(false)
	err := s.lease.Release(ctx)
	if s.lease.Bound() {
		return err
	}
	s.fence.parked.Store(false) // a marker that stays only makes the next start wait for quorum
	s.renew.Send()
	return errors.Join(err, atomicfile.Remove(s.file(parkedMarker)))
}

package standby

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"time"
)

var errLost = errors.New("lost")

// simulation is the Link of a real Holder. All else happens while that waits for a request or its disk.
type simulation struct {
	t      *testing.T
	seed   uint64
	random *rand.Rand
	now    time.Duration

	holder  *Holder
	marker  bool
	crashed bool // the holder's process has ended during its current call

	record   Stamp
	grantor  Grantor
	promoted bool     // the standby runs the pods
	late     []func() // requests that are still on their way
}

func (s *simulation) chance(percent int) bool { return s.random.IntN(100) < percent }

func (s *simulation) restartPrimary() {
	s.holder = NewHolder(s, func() time.Duration { return s.now }, s.marker)
}

// pass lets the other machines act, mostly for a moment and sometimes for longer than a lease.
func (s *simulation) pass() {
	seconds := s.random.IntN(2)
	if s.chance(15) {
		seconds = s.random.IntN(45)
	}
	for s.act(); seconds > 0; seconds-- {
		s.now += time.Second
		s.act()
	}
}

func (s *simulation) act() {
	switch {
	case len(s.late) > 0 && s.chance(10):
		s.late[s.random.IntN(len(s.late))]() // it can arrive twice
	case s.chance(1):
		s.record.Apply(Change{To: Free, Version: s.record.Version})
	case s.chance(3):
		s.record.Apply(Change{To: Promoted, Version: s.record.Version})
	case s.chance(1):
		s.grantor = Grantor{Closed: s.grantor.Closed, Answered: s.now}
	case s.chance(1):
		s.crashed = true
		s.restartPrimary()
	case s.record.State == Promoted && s.chance(50):
		s.grantor.Closed = true
	}
	s.promoted = s.promoted || s.grantor.Expired(s.now)
	if s.promoted && s.holder.MayRun() {
		s.t.Fatalf("seed %d: both nodes run the pods after %s", s.seed, s.now)
	}
}

// deliver sends a request, and reports whether its answer has come back.
func (s *simulation) deliver(request func()) bool {
	if s.crashed {
		return false
	}
	s.pass()
	if s.chance(25) {
		s.late = append(s.late, request)
		return false
	}
	request()
	s.pass()
	return !s.crashed && s.chance(85)
}

func (s *simulation) Ask(context.Context) error {
	var granted bool
	answered := s.deliver(func() { granted = s.grantor.Grant(s.now) })
	if !answered || !granted {
		return errLost
	}
	return nil
}

func (s *simulation) Change(_ context.Context, c Change) (outcome Outcome, _ error) {
	if !s.deliver(func() { outcome = s.record.Apply(c) }) {
		return Outcome{}, errLost
	}
	return outcome, nil
}

func (s *simulation) Mark(bound bool) error {
	s.pass()
	if s.crashed || s.chance(5) {
		return errLost
	}
	s.marker = bound
	return nil
}

func TestTwoNodesNeverRunPodsAtOnce(t *testing.T) {
	t.Parallel()
	const seeds = 3000
	promotions := 0
	for seed := range uint64(seeds) {
		s := &simulation{t: t, seed: seed, random: rand.New(rand.NewPCG(seed, 0)), record: Stamp{State: Free, Version: "first"}}
		s.restartPrimary()
		for range 40 {
			s.crashed = false
			if s.chance(10) {
				s.holder.Doubt()
			}
			_ = s.holder.Renew(t.Context(), s.chance(80)) // most fail
			s.pass()
		}
		if s.promoted {
			promotions++
		}
	}
	if promotions < seeds/2 {
		t.Errorf("only %d of %d seeds have promoted the standby", promotions, seeds)
	}
}

// switches is a Link whose peers respond at once, or not at all.
type switches struct {
	standby bool
	quorum  bool
	record  Stamp
}

func (s *switches) Ask(context.Context) error {
	if !s.standby {
		return errLost
	}
	return nil
}

func (s *switches) Change(_ context.Context, c Change) (Outcome, error) {
	if !s.quorum {
		return Outcome{}, errLost
	}
	return s.record.Apply(c), nil
}

func (s *switches) Mark(bool) error { return nil }

func TestPodsStopOnlyWithoutBothStandbyAndQuorum(t *testing.T) {
	t.Parallel()
	var now time.Duration
	peers := &switches{record: Stamp{State: Free, Version: "first"}}
	h := NewHolder(peers, func() time.Duration { return now }, false)
	for i, step := range []struct {
		standby, quorum, runs bool
		state                 State
	}{
		{standby: true, runs: true, state: Free},
		{runs: true, state: Free},
		{standby: true, quorum: true, runs: true, state: Armed},
		{standby: true, runs: true, state: Armed},
		{state: Armed},
		{standby: true, runs: true, state: Armed},
		{state: Armed},
		{quorum: true, runs: true, state: Free},
		{runs: true, state: Free},
	} {
		peers.standby = step.standby
		peers.quorum = step.quorum
		now += LeaseTime
		_ = h.Renew(t.Context(), true)
		if h.MayRun() != step.runs || peers.record.State != step.state {
			t.Errorf("step %d, %+v: the pods run: %v, and the record is %s", i, step, h.MayRun(), peers.record.State)
		}
	}
}

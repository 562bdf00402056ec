package standby

import (
	"context"
	"sync/atomic"
	"time"
)

// Link connects a Holder with the other machines and its disk. A request that fails can still have its
// effect, also much later.
type Link interface {
	// Ask asks the standby for the lease.
	Ask(context.Context) error
	// Change sends a change of the record to any server.
	Change(context.Context, Change) (Outcome, error)
	// Mark writes or removes the marker, which outlasts a power cut.
	Mark(bound bool) error
}

// Holder is the primary's side of a lease. Only one call of Renew, Park, Release or Refresh may run at a time.
// The other methods are safe for concurrent use.
type Holder struct {
	link    Link
	now     Clock
	version string // of the record, as last read

	bound   atomic.Bool  // the marker may exist, so the record may be armed
	armed   atomic.Bool  // the record is known to be armed
	deposed atomic.Bool  // the record was promoted
	over    atomic.Bool  // the record has ended or is gone
	until   atomic.Int64 // the end of the lease on the clock
}

// NewHolder returns a Holder without a lease. Bound is whether the marker exists.
func NewHolder(link Link, now Clock, bound bool) *Holder {
	h := &Holder{link: link, now: now}
	h.bound.Store(bound)
	return h
}

// MayRun reports whether the pods may run now.
func (h *Holder) MayRun() bool {
	if h.Deposed() {
		return false
	}
	return !h.Bound() || h.now() < time.Duration(h.until.Load())
}

// Bound reports whether the pods need a lease.
func (h *Holder) Bound() bool { return h.bound.Load() }

// Armed reports whether this holder has armed the record, and has not tried to free it since.
func (h *Holder) Armed() bool { return h.armed.Load() }

// Doubt makes the next Renew arm the record again. The leader may have freed it.
func (h *Holder) Doubt() { h.armed.Store(false) }

// Deposed reports whether another node has got the volume, or gets it.
func (h *Holder) Deposed() bool { return h.deposed.Load() }

// Over reports whether the pair has ended.
func (h *Holder) Over() bool { return h.over.Load() }

// Renew renews the lease. It arms the record if the copy is fit for a promotion and the standby answers,
// and otherwise frees it.
func (h *Holder) Renew(ctx context.Context, fit bool) error {
	if !fit && !h.Bound() {
		return nil
	}
	asked := h.now()
	if err := h.link.Ask(ctx); err != nil {
		return h.Release(ctx)
	}
	h.until.Store(int64(asked + LeaseTime))
	if !fit {
		return h.Release(ctx)
	}
	if h.Armed() {
		return nil
	}
	return h.arm(ctx)
}

// arm reads the record first: without quorum, the marker could only stop the pods.
func (h *Holder) arm(ctx context.Context) error {
	record, err := h.send(ctx, Change{})
	if err != nil || !record.State.Live() {
		return err
	}
	if err := h.link.Mark(true); err != nil {
		return err
	}
	h.bound.Store(true)
	applied, err := h.change(ctx, Armed)
	h.armed.Store(applied)
	return err
}

// Park marks the armed record as parked. Also after an error, the caller must start no pod while the holder
// is bound.
func (h *Holder) Park(ctx context.Context) error {
	if !h.Armed() {
		return ErrNotArmed
	}
	outcome, err := h.send(ctx, Change{To: Armed, Park: true})
	switch {
	case err != nil:
		return err
	case !outcome.Applied:
		return ErrChanged
	}
	return nil
}

// Release frees the record, so that the pods need no lease.
func (h *Holder) Release(ctx context.Context) error {
	if !h.Bound() {
		return nil
	}
	h.armed.Store(false)
	applied, err := h.change(ctx, Free)
	if !applied {
		return err
	}
	h.bound.Store(false)
	return h.link.Mark(false)
}

// Refresh reads the record.
func (h *Holder) Refresh(ctx context.Context) error {
	_, err := h.send(ctx, Change{})
	return err
}

// change makes two attempts, because the first may only learn the version.
func (h *Holder) change(ctx context.Context, to State) (applied bool, _ error) {
	for range 2 {
		outcome, err := h.send(ctx, Change{To: to})
		if err != nil || outcome.Applied || !outcome.State.Live() {
			return outcome.Applied, err
		}
	}
	return false, ErrChanged
}

func (h *Holder) send(ctx context.Context, c Change) (Outcome, error) {
	c.Version = h.version
	outcome, err := h.link.Change(ctx, c)
	if err != nil {
		return Outcome{}, err
	}
	h.version = outcome.Version
	switch {
	case outcome.State == Promoted:
		h.deposed.Store(true)
	case !outcome.State.Live():
		h.over.Store(true)
	}
	return outcome, nil
}

package bootguard

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Guard confirms the pending upgrade of this process, or starts the rollback. A nil Guard is valid
// and does nothing. It is safe for concurrent use.
type Guard struct {
	store  Store
	record Record
	now    func() time.Time

	mu        sync.Mutex
	confirmed bool
	pending   func() string
}

// SetPending sets a function that returns what the process is waiting for, for the reason of a
// rollback.
func (g *Guard) SetPending(pending func() string) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pending = pending
}

// Confirm completes the upgrade when the process is ready. It returns false if the upgrade was
// rolled back before.
func (g *Guard) Confirm(ctx context.Context) bool {
	if g == nil {
		return true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.confirmed {
		return true
	}
	if err := g.store.promote(g.record, g.now()); err != nil {
		log.G(ctx).WithError(err).WithField("version", g.record.To).Error("failed to complete upgrade")
		g.saveError("cannot install the new program: " + err.Error())
		return false
	}
	g.confirmed = true
	log.G(ctx).WithField("version", g.record.To).Info("upgrade complete")
	return true
}

// RecordFailure stores the error with which the process exits, for the reason of a rollback.
func (g *Guard) RecordFailure(err error) {
	if g == nil || err == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.confirmed {
		g.saveError(err.Error())
	}
}

func (g *Guard) saveError(text string) {
	const limit = 2000
	text = printable.Shorten(text, limit)
	_ = g.store.update(g.record.ID, func(r *Record) { r.LastError = text }) // it is in the log, too
}

// Watch marks the upgrade as failed if it is not confirmed in time, and calls restart to start the
// old program. The returned function stops it.
func (g *Guard) Watch(ctx context.Context, restart func()) (stop func()) {
	if g == nil {
		return func() {}
	}
	timer := time.AfterFunc(g.record.Timeout, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.confirmed || ctx.Err() != nil {
			return
		}
		reason := fmt.Sprintf("not ready after %s", g.record.Timeout)
		if g.pending != nil {
			reason += ", waiting for " + g.pending()
		}
		if err := g.store.Abandon(g.record.ID, reason); err != nil && !errors.Is(err, ErrNotPending) {
			log.G(ctx).WithError(err).Error("failed to start rollback")
			return
		}
		log.G(ctx).WithField("version", g.record.To).WithField("reason", reason).Error("upgrade failed, restarting with the previous version")
		restart()
	})
	return func() { timer.Stop() }
}

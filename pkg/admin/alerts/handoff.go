package alerts

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// handoffLife is the highest age of evidence with which a pass begins.
const handoffLife = 10 * time.Second

// handoff gives what the history has collected to a pass of the alerts, which then collects nothing itself.
type handoff struct {
	offered wakeup.Signal

	mu       sync.Mutex
	pending  observation
	began    time.Time // the collection of pending
	lastPass time.Time
}

// offer starts a pass. If a machine has not answered, the alerts ask it themselves, with more patience.
func (h *handoff) offer(o observation, began time.Time) {
	if slices.ContainsFunc(o.machines.List, func(m observe.Machine) bool { return m.Err != "" }) || !o.acts() {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if began.Before(h.lastPass) { // it could undo what that pass has seen
		return
	}
	h.pending = o
	h.began = began
	h.offered.Send()
}

// take begins a pass.
func (h *handoff) take(now time.Time) (_ observation, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	o := h.pending
	isFresh := h.began.After(h.lastPass) && now.Sub(h.began) < handoffLife
	h.pending = observation{}
	h.lastPass = now
	return o, isFresh
}

// Collect returns the verdicts from which alerts follow, and gives them a pass with it. It also works without a URL.
func (s *Sender) Collect(ctx context.Context) judge.Result {
	began := time.Now()
	all := func(ctx context.Context, _ config.Config) observe.Machines { return s.askAll(ctx) }
	e := judge.Collect(ctx, observe.Evidence{Scope: observe.ForDaemon, Config: s.Machine.Backups()}, observe.Options{Machines: all})
	judged := judge.Assess(ctx, e)
	h := s.handoff.Load()
	if h != nil && ctx.Err() == nil {
		h.offer(observation{self: s.Config.Node.Name, machines: e.Machines, survey: surveyOf(judged)}, began)
	}
	return judged
}

package alerts

import (
	"cmp"
	"context"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/upgrade/updates"
)

const (
	// webhookDocument is the webhookState in the cluster state.
	webhookDocument = "webhook"
	// deadAfter is how long the webhook may fail before the heartbeat stops.
	deadAfter = time.Hour
)

// webhookState is what the next sender must know about the webhook.
type webhookState struct {
	Receiver string `json:"receiver,omitempty"` // its ID
	// Reported is the time of the last weekly report, or since when the first one is awaited.
	Reported time.Time `json:"reported,omitzero"`
	// Failing is since when no message has arrived.
	Failing time.Time `json:"failing,omitzero"`
}

// webhook sends what is no alert, and knows for how long messages have failed. Like the ledger, it works
// from memory if the datastore does not.
type webhook struct {
	webhookState
	stored  webhookState
	loaded  bool
	waits   int            // how often the report that is due has waited for the history
	last    time.Time      // of an attempt to send something that is no alert
	err     error          // of the last attempt to send anything
	noticed updates.Notice // the last one that has arrived
}

func (w *webhook) dead(now time.Time) bool {
	return !w.Failing.IsZero() && now.Sub(w.Failing) >= deadAfter
}

// tend follows a delivery of alerts. It returns why the webhook fails, or nil.
func (s *Sender) tend(ctx context.Context, w *webhook, out *outbox, l ledger, now time.Time) error {
	defer w.save(ctx, s.Documents)
	settings, _, _ := s.settings.Peek()
	reports := !settings.DisableReport && s.History != nil
	w.follow(out.to, reports, now)
	if out.to.url == "" {
		return nil
	}
	if out.err != nil || out.last.Equal(now) {
		w.note(out.err, now)
	}
	isDue := reports && w.loaded && reportDue(w.Reported, now)
	notices := s.waitingNotices(ctx)
	mayTryNotices := w.err == nil || now.Sub(w.last) >= maxRetryPause
	if len(notices) > 0 && out.err == nil && mayTryNotices {
		s.sendNotice(ctx, w, out.to, notices[0], now)
	}
	switch {
	case out.err != nil, now.Sub(w.last) < maxRetryPause:
	case isDue && w.waits < maxReportWaits && s.lacksPresent(ctx, now):
		w.waits++
		w.last = now
	case isDue:
		w.send(ctx, out.to, s.weeklyReport(ctx, out.to, l, now), now)
		if w.err == nil {
			w.Reported = now.UTC()
			w.waits = 0
		}
	case w.dead(now): // its alerts have expired, and only a message can show that it works again
		text := "the webhook works again; messages have failed since " + w.Failing.Format(time.RFC3339) + "\n"
		w.send(ctx, out.to, out.to.notice(s.Config.Node.Name, "webhook-works", text, now), now)
	default: // nothing waits to be sent
		w.note(nil, now)
	}
	return w.err
}

// follow adapts the state to the settings, and to a clock that was set back.
func (w *webhook) follow(to receiver, reports bool, now time.Time) {
	if to.url == "" {
		w.webhookState = webhookState{}
		return
	}
	if w.Receiver != to.id() {
		w.Receiver = to.id()
		w.last = time.Time{}
		w.note(nil, now)
	}
	if w.Failing.After(now) {
		w.Failing = now.UTC()
	}
	if w.Reported.IsZero() || w.Reported.After(now) {
		w.Reported = now.UTC()
	}
	if !reports {
		w.Reported = time.Time{}
	}
}

func (w *webhook) send(ctx context.Context, to receiver, m message, now time.Time) {
	w.last = now
	w.note(request(ctx, to.url, m), now)
}

func (w *webhook) note(err error, now time.Time) {
	w.err = err
	if err == nil {
		w.Failing = time.Time{}
	} else if w.Failing.IsZero() {
		w.Failing = now.UTC()
	}
}

func (w *webhook) load(ctx context.Context, documents *state.Store) {
	if w.loaded {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	stored, err := state.Get[webhookState](ctx, documents, webhookDocument)
	if err != nil {
		return // the datastore reports its own problems
	}
	w.loaded = true
	w.stored = stored
	w.Receiver = cmp.Or(stored.Receiver, w.Receiver)
	w.Reported = stored.Reported
	w.Failing = cmp.Or(stored.Failing, w.Failing)
}

func (w *webhook) save(ctx context.Context, documents *state.Store) {
	if !w.loaded || w.webhookState == w.stored {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	if err := state.Put(ctx, documents, webhookDocument, w.webhookState); err == nil { // otherwise the next pass does
		w.stored = w.webhookState
	}
}

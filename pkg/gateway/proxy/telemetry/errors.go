package telemetry

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const windowMinutes = int64(routing.ErrorWindow / time.Minute)

// history counts the errors of each of the last minutes.
type history [windowMinutes]struct {
	minute int64
	count  int
}

// add counts an error, and reports whether it is the first of its minute.
func (h *history) add(minute int64) bool {
	slot := &h[minute%windowMinutes]
	if slot.minute != minute {
		slot.minute, slot.count = minute, 0
	}
	slot.count++
	return slot.count == 1
}

func (h *history) recent(minute int64) (count int) {
	for _, slot := range h {
		if minute-slot.minute < windowMinutes {
			count += slot.count
		}
	}
	return count
}

// Explain records why the gateway answers with an error, in the Recorder that w wraps. cause can be nil.
func Explain(w http.ResponseWriter, reason routing.Reason, cause error) {
	switch w := w.(type) {
	case *Recorder:
		w.reason = reason
		w.route.Fail(reason, cause)
	case interface{ Unwrap() http.ResponseWriter }:
		Explain(w.Unwrap(), reason, cause)
	}
}

// Fail counts an error. It logs each reason once a minute, so that clients cannot fill the disk.
func (r *Route) Fail(reason routing.Reason, cause error) {
	r.errors.WithLabelValues(string(reason)).Inc()
	if !r.remember(reason) {
		return
	}
	line := log.L.WithFields(log.Fields{"route": r.name, "reason": string(reason)})
	if withURL, ok := errors.AsType[*url.Error](cause); ok {
		cause = withURL.Err // a URL can contain a token
	}
	if cause != nil {
		line = line.WithError(cause)
	}
	if reason.IsFault() {
		line.Warn("failed to serve request")
	} else {
		line.Info("rejected request")
	}
}

func (r *Route) remember(reason routing.Reason) (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.histories[reason] == nil {
		r.histories[reason] = new(history)
	}
	return r.histories[reason].add(r.minute())
}

func (r *Route) minute() int64 { return int64(time.Since(r.created) / time.Minute) }

func (r *Route) recentErrors() map[routing.Reason]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	counts := map[routing.Reason]int{}
	for reason, h := range r.histories {
		if n := h.recent(r.minute()); n > 0 {
			counts[reason] = n
		}
	}
	return counts
}

// ServeErrors responds with routing.RecentErrors. Any pod can ask, so it tells no more than the metrics.
func (m *Metrics) ServeErrors(w http.ResponseWriter, _ *http.Request) {
	all := routing.RecentErrors{}
	m.mu.Lock()
	for name, r := range m.routes {
		if counts := r.recentErrors(); len(counts) > 0 {
			all[name] = counts
		}
	}
	m.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(all) // the client may have left
}

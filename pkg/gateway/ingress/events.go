package ingress

import (
	"context"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
)

// EventReason is the reason of the events about problems.
const EventReason = "NotSupported"

const (
	// reportDelay is how long a problem must last before it is reported. kubectl apply can create an
	// Ingress before its Service.
	reportDelay = 5 * time.Second
	// repeatInterval is the time after which an event is created again if it has expired, or if the API
	// server has not stored it.
	repeatInterval = 5 * time.Minute
)

// problem is what is wrong with an Ingress or IngressRoute.
type problem struct {
	text string
	due  time.Time // of the next event
}

// next reports whether an event for a text is due now, and the time until the next one.
func (p *problem) next(text string, now time.Time) (due bool, wait time.Duration) {
	if p.text != text {
		p.text, p.due = text, now.Add(reportDelay)
	}
	if due = !now.Before(p.due); due {
		p.due = now.Add(repeatInterval)
	}
	return due, p.due.Sub(now)
}

// report creates an event about the problems of an object, one for each content.
func (r *reconciler) report(ctx context.Context, s source, problems []string) {
	object, text := s.key(), strings.Join(problems, "; ")
	if text == "" {
		r.forget(object)
		return
	}
	r.mu.Lock()
	known := r.problems[object]
	due, wait := known.next(text, time.Now())
	r.problems[object] = known
	r.mu.Unlock()
	r.queue.AddAfter(object, wait) // each time, because the queue keeps only the earliest time of an object
	if due {
		kubeclient.Record(ctx, r.client, kubeclient.Event{Object: s.reference(), Warning: true, Reason: EventReason, Message: text, Component: names.Ingress, Once: true})
	}
}

// forget removes the problems of an object.
func (r *reconciler) forget(object string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.problems, object)
}

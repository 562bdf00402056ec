package alerts

import (
	"context"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
)

const (
	// messagePause is the least time between two messages.
	messagePause = 30 * time.Second
	// maxRetryPause limits the pause after failures, which doubles. A receiver that responds too late
	// may have shown the message.
	maxRetryPause = 4 * time.Minute
)

// outbox paces the messages to one receiver.
type outbox struct {
	to    receiver
	last  time.Time // of an attempt
	pause time.Duration
	err   error
}

// deliver sends all that the receiver does not know as one message, if it is time for one. It returns
// the error of the last attempt.
func (o *outbox) deliver(ctx context.Context, from string, to receiver, l ledger, now time.Time) error {
	if to != o.to {
		*o = outbox{to: to}
	}
	if now.Sub(o.last) < o.pause {
		return o.err
	}
	id := to.id()
	due := l.filter(func(a alert) bool {
		if !a.firing() {
			return a.Told == ""
		}
		return a.Told != id || to.format == config.AlertAlertmanager // which forgets what is not repeated
	})
	o.err = nil
	if len(due) == 0 {
		return nil
	}
	if to.url != "" {
		o.last, o.err = now, request(ctx, to.url, to.message(from, due, now))
	}
	if o.err != nil {
		o.pause = min(max(2*o.pause, interval), maxRetryPause)
		return o.err
	}
	o.pause = messagePause
	for _, a := range slices.DeleteFunc(due, func(a alert) bool { return a.Told == id }) {
		a.Told = id
		l.put(a, now)
	}
	return nil
}

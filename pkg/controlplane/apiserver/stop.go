package apiserver

import (
	"context"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// stopGrace is how long requests may continue after a stop. Watches would continue forever.
	stopGrace = 300 * time.Millisecond
	// withdrawGrace is how much longer they may continue while the API server withdraws its addresses.
	// Upstream does that through its own API, and would retry for longer than a stop may take.
	withdrawGrace = 2 * time.Second
)

// requestContext returns the context of all requests, which ends shortly after ctx. Upstream closes the
// listener when it has withdrawn its addresses.
func requestContext(ctx context.Context, l *nopListener) (context.Context, context.CancelFunc) {
	requests, cancel := context.WithCancel(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, func() {
		defer cancel()
		poll.Pause(requests, stopGrace)
		select {
		case <-l.closed:
		case <-requests.Done():
		case <-time.After(withdrawGrace):
		}
	})
	return requests, cancel
}

// Withdrawing reports whether an API server that stops is still removing its endpoints and leases.
// That needs a quorum. If it is left out, they remain as after a crash.
func (a *APIServer) Withdrawing() bool {
	l := a.listener.Load()
	if l == nil {
		return false
	}
	select {
	case <-l.closed:
		return false
	default:
		return true
	}
}

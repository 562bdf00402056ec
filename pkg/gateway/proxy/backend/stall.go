package backend

import (
	"sync/atomic"
	"time"
)

const (
	// stallTime is how long an endpoint may begin no response while others do.
	stallTime = 2 * time.Second
	// retryStalled is the time after which it gets requests again. Kubernetes notices a frozen node sooner.
	retryStalled = time.Minute
)

// stall notices an endpoint that accepts requests and completes none, such as a frozen pod. Its kernel
// answers all probes. The times are Unix times in nanoseconds.
type stall struct {
	waiting atomic.Int64 // requests without a response
	since   atomic.Int64 // the first request after the last response, or 0
}

// asked notes the start of a request.
func (e *Endpoint) asked(now time.Time) {
	e.stall.waiting.Add(1)
	if since := e.stall.since.Load(); since == 0 || now.UnixNano()-since > int64(retryStalled) {
		e.stall.since.Store(now.UnixNano())
	}
}

// ended notes the response to a request, or its end without one. A client that gives up early tells
// nothing about the endpoint.
func (e *Endpoint) ended(now time.Time, responded bool) {
	last := e.stall.waiting.Add(-1) == 0
	leftEarly := last && now.UnixNano()-e.stall.since.Load() < int64(stallTime)
	if responded || leftEarly {
		e.stall.since.Store(0)
	}
	if responded {
		e.set.responded.Store(now.UnixNano())
	}
}

// stalled reports whether other endpoints are preferred. A pod that only holds a long poll looks the same,
// so it keeps its sticky sessions and its open requests.
func (e *Endpoint) stalled(now time.Time) bool {
	since := e.stall.since.Load()
	waited := time.Duration(now.UnixNano() - since)
	return since != 0 && waited > stallTime && waited <= retryStalled && e.set.responded.Load() > since
}

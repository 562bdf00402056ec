package backend

import (
	"context"
	"errors"
	"net"
	"slices"
	"syscall"
	"time"
)

// probeInterval is the time between the first connections to a silent endpoint, and how long each one waits.
const probeInterval = 600 * time.Millisecond

// lostProbes is how many of them must fail in a row before requests stop waiting for the endpoint.
const lostProbes = 3

// errSilent is the error of a connection that was not tried.
var errSilent = errors.New("the endpoint does not respond")

// targetKey is the key of the Endpoint in the context of a new connection.
type targetKey struct{}

// withTarget returns the context for connections to an endpoint.
func (u *Upstream) withTarget(ctx context.Context, e *Endpoint) context.Context {
	if !u.probes {
		return ctx
	}
	return context.WithValue(ctx, targetKey{}, e)
}

// listed returns the endpoint that the Service now has at this address, or nil. The receiver can be nil.
func (e *Endpoint) listed() *Endpoint {
	if e == nil || e.set.released.Load() {
		return nil
	}
	return e.set.Find(e.ID)
}

// suspect avoids an endpoint that has not answered, until it accepts or refuses a connection. No
// visitor has to wait for these connections.
func (e *Endpoint) suspect() {
	if e = e.listed(); e != nil && e.silent.CompareAndSwap(false, true) {
		time.AfterFunc(0, e.probe)
	}
}

func (e *Endpoint) probe() {
	limit := probeInterval
	if e.missed.Load() >= lostProbes {
		limit = connectTimeout // enough for a slow network
	}
	next := time.Now().Add(limit)
	c, err := net.DialTimeout("tcp", e.Address, limit)
	if err == nil {
		_ = c.Close()
	}
	if answered(err) || e.listed() != e {
		e.missed.Store(0)
		e.silent.Store(false)
		return
	}
	e.missed.Add(1)
	time.AfterFunc(time.Until(next), e.probe)
}

// answered reports whether the result of a dial came from the kernel of the endpoint.
func answered(err error) bool { return err == nil || errors.Is(err, syscall.ECONNREFUSED) }

// replaceable reports whether an endpoint answers no probes, and another one can take its requests.
func (e *Endpoint) replaceable() bool {
	e = e.listed()
	return e != nil && e.missed.Load() >= lostProbes && slices.ContainsFunc(e.set.Endpoints(), func(other *Endpoint) bool { return !other.avoided() })
}

// closeConnections closes all connections of an endpoint. After a failure, http.Transport would try
// each idle one.
func (e *Endpoint) closeConnections() {
	for c, address := range e.set.connections.Range {
		if address == e.Address {
			reset(c.(*net.TCPConn))
		}
	}
}

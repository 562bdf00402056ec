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

// eagerKeepAlive makes the kernel test the idle connections of an endpoint that has missed a probe.
var eagerKeepAlive = net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: silenceChecks}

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
		if e.missed.Swap(0) > 0 {
			e.setKeepAlive(dialer.KeepAliveConfig)
			e.stall.since.Store(0) // the network explains the requests that it has missed
		}
		e.silent.Store(false)
		return
	}
	if e.missed.Add(1) == 1 {
		e.setKeepAlive(eagerKeepAlive)
	}
	time.AfterFunc(time.Until(next), e.probe)
}

// answered reports whether the result of a dial came from the kernel of the endpoint.
func answered(err error) bool { return err == nil || errors.Is(err, syscall.ECONNREFUSED) }

// replaceable reports whether an endpoint answers no probes, and another one can take its requests.
func (e *Endpoint) replaceable() bool {
	e = e.listed()
	return e != nil && e.missed.Load() >= lostProbes && slices.ContainsFunc(e.set.Endpoints(), func(other *Endpoint) bool { return !other.avoided() })
}

// connections yields the open connections of an endpoint.
func (e *Endpoint) connections(yield func(*net.TCPConn) bool) {
	for c, address := range e.set.connections.Range {
		if address == e.Address && !yield(c.(*net.TCPConn)) {
			return
		}
	}
}

func (e *Endpoint) setKeepAlive(config net.KeepAliveConfig) {
	for c := range e.connections {
		_ = c.SetKeepAliveConfig(config) // fails if it was closed
	}
}

// closeSilentConnections closes the connections that get no answer, because http.Transport would try
// each idle one. The others stay: an overloaded pod also ignores new connections, but serves these.
func (e *Endpoint) closeSilentConnections() {
	const overdue = 1500 // milliseconds; see eagerKeepAlive
	for c := range e.connections {
		if info, open := stateOf(c); open && unanswered(info) && info.Last_ack_recv > overdue {
			reset(c)
		}
	}
}

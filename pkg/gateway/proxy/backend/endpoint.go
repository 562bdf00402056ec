package backend

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/utils/ptr"
)

// avoidTime is how long an endpoint gets no requests after a failed connection.
const avoidTime = 5 * time.Second

// Endpoint is an address of a pod.
type Endpoint struct {
	// Address is the IP address and port.
	Address string
	// ID identifies the endpoint in cookies. It is the same for all gateway pods.
	ID string

	set    *Set         // nil for an external name
	silent atomic.Bool  // whether it is avoided until it answers a probe
	missed atomic.Int32 // probes in a row without an answer
	active atomic.Int64 // requests that wait for a response or receive it
	avoid  atomic.Int64 // Unix time in nanoseconds until which other endpoints are preferred
	stall  stall
}

func newEndpoint(set *Set, address string) *Endpoint {
	hash := sha256.Sum256([]byte(address))
	return &Endpoint{Address: address, ID: hex.EncodeToString(hash[:8]), set: set}
}

// Set contains the endpoints of a port of a Service. It follows the changes of the Service.
type Set struct {
	current     atomic.Pointer[[]*Endpoint]
	released    atomic.Bool  // whether it no longer follows the Service
	connections sync.Map     // the address of the endpoint for each open *net.TCPConn
	responded   atomic.Int64 // Unix time in nanoseconds of the last response of any endpoint
}

// Endpoints returns the endpoints that get requests.
func (s *Set) Endpoints() []*Endpoint {
	return ptr.Deref(s.current.Load(), nil)
}

// Find returns the endpoint with an ID, or nil.
func (s *Set) Find(id string) *Endpoint {
	for _, e := range s.Endpoints() {
		if e.ID == id {
			return e
		}
	}
	return nil
}

// pick returns an endpoint for a request that has failed on others, or nil if there is none. It
// compares two random ones and returns that with fewer active requests.
func (s *Set) pick(failed []*Endpoint) *Endpoint {
	list := s.Endpoints()
	if len(failed) > 0 {
		list = slices.DeleteFunc(slices.Clone(list), func(e *Endpoint) bool { return slices.Contains(failed, e) })
	}
	switch len(list) {
	case 0:
		return nil
	case 1:
		return list[0]
	}
	i := rand.IntN(len(list))
	n := rand.IntN(len(list) - 1)
	if n >= i {
		n++
	}
	best := better(list[i], list[n])
	if best.doubt() == 0 {
		return best
	}
	for _, e := range list { // all random ones have failed recently
		best = better(best, e)
	}
	return best
}

func better(a, b *Endpoint) *Endpoint {
	if cmp.Or(cmp.Compare(b.doubt(), a.doubt()), cmp.Compare(b.active.Load(), a.active.Load())) < 0 {
		return b
	}
	return a
}

// doubt is higher for an endpoint that is less likely to serve a request, and 0 for a healthy one.
func (e *Endpoint) doubt() int {
	switch {
	case e.avoided():
		return 2
	case e.stall.since.Load() != 0 && e.stalled(time.Now()):
		return 1
	}
	return 0
}

func (e *Endpoint) avoided() bool {
	if e.silent.Load() {
		return true
	}
	until := e.avoid.Load()
	if until == 0 {
		return false
	}
	if time.Now().UnixNano() < until {
		return true
	}
	e.avoid.CompareAndSwap(until, 0)
	return false
}

// unreachable notes that a connection has failed.
func (e *Endpoint) unreachable() { e.avoid.Store(time.Now().Add(avoidTime).UnixNano()) }

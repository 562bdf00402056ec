package loadbalancer

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/containerd/log"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// A server is unhealthy after three failed checks, within four seconds. So clients can write again
// within five seconds after a server is lost.
const (
	checkInterval = time.Second
	checkTimeout  = time.Second
	maxFailures   = 3
)

// runChecks checks the servers every second until ctx ends.
func (b *Balancer) runChecks(ctx context.Context) {
	poll.Pause(ctx, checkInterval) // Run has made the first check
	wait.NonSlidingUntilWithContext(ctx, b.checkServers, checkInterval)
}

// checkServers checks the servers, and former ones if none of the servers is healthy.
func (b *Balancer) checkServers(ctx context.Context) {
	b.mu.Lock()
	servers := slices.Clone(b.servers)
	b.mu.Unlock()
	b.checkAll(ctx, servers)

	b.mu.Lock()
	former := slices.Clone(b.former)
	if slices.ContainsFunc(b.servers, (*server).healthy) {
		former = nil
	}
	b.mu.Unlock()
	b.checkAll(ctx, former)
	b.leaveUnhealthy(ctx, slices.Concat(servers, former))
}

// leaveUnhealthy closes the connections to those of some servers that are unhealthy, if a healthy one can
// take them. Otherwise only a server that is down loses them: new handshakes and lists would make a slow
// one slower.
func (b *Balancer) leaveUnhealthy(ctx context.Context, servers []*server) {
	b.mu.Lock()
	better := slices.ContainsFunc(servers, (*server).healthy)
	unhealthy := slices.DeleteFunc(slices.Clone(servers), func(s *server) bool { return s.healthy() || len(s.conns) == 0 })
	b.mu.Unlock()
	for _, s := range unhealthy {
		if better || !accepts(ctx, s.address) {
			b.mu.Lock()
			conns := s.takeConns()
			b.mu.Unlock()
			closeAll(conns)
		}
	}
}

// accepts reports whether the kernel of a server accepts a connection.
func accepts(ctx context.Context, address string) bool {
	conn, err := (&net.Dialer{Timeout: checkTimeout}).DialContext(ctx, "tcp", address)
	if err != nil {
		return false
	}
	_ = conn.Close() // it has no data
	return true
}

func (b *Balancer) checkAll(ctx context.Context, servers []*server) {
	var all sync.WaitGroup
	for _, s := range servers {
		all.Go(func() {
			limited, cancel := context.WithTimeout(ctx, checkTimeout)
			defer cancel()
			err := b.opts.Check(limited, s.address)
			if ctx.Err() == nil {
				closeAll(b.recordCheck(ctx, s, err))
			}
		})
	}
	all.Wait()
}

// recordCheck records the result of a check and returns the connections to close: those to an
// excluded server.
func (b *Balancer) recordCheck(ctx context.Context, s *server, err error) []net.Conn {
	b.mu.Lock()
	defer b.mu.Unlock()
	before, first := s.healthy(), !s.checked
	s.checked = true
	entry := log.G(ctx).WithField("address", s.address)
	switch {
	case err == nil:
		s.failed, s.excluded = 0, nil
	case b.opts.Exclude != nil && errors.Is(err, b.opts.Exclude):
		if s.excluded == nil {
			entry.WithError(err).Warn("not using server")
		}
		s.failed, s.excluded = maxFailures, err
		return s.takeConns()
	case first: // a new server needs no second chance
		s.failed = maxFailures
		entry.WithError(err).Debug("server does not respond yet")
		return nil
	default:
		s.failed++
	}
	switch {
	case before && !s.healthy():
		entry.WithError(err).Warn("server does not respond")
	case !before && s.healthy():
		entry.Info("server responds again")
	}
	return nil
}

// ServerStatus is the status of a server.
type ServerStatus struct {
	Server      string // host:port
	Healthy     bool
	Connections int // to the server
}

// Status returns the status of each server.
func (b *Balancer) Status() []ServerStatus {
	b.mu.Lock()
	defer b.mu.Unlock()
	var status []ServerStatus
	for _, s := range b.servers {
		// conns has two connections per client: that of the client and that to the server.
		status = append(status, ServerStatus{Server: s.address, Healthy: s.healthy(), Connections: len(s.conns) / 2})
	}
	return status
}

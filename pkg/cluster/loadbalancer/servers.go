package loadbalancer

import (
	"errors"
	"maps"
	"net"
	"slices"
)

// maxFormer is the number of former servers to remember. It is larger than a cluster, because all
// servers may get new addresses.
const maxFormer = 8

// addresses are those of servers, host:port.
type addresses struct {
	servers []string // the cluster's servers
	former  []string // earlier ones, latest first, and the fallback; used if no server responds
}

// update returns the addresses after the cluster's servers have changed.
func (a addresses) update(servers, fallback []string) addresses {
	next := addresses{servers: servers}
	known := func(s string) bool { return slices.Contains(servers, s) || slices.Contains(next.former, s) }
	for _, s := range slices.Concat(a.servers, a.former) {
		if len(next.former) < maxFormer && !known(s) {
			next.former = append(next.former, s)
		}
	}
	for _, s := range fallback {
		if !known(s) {
			next.former = append(next.former, s)
		}
	}
	return next
}

// server is a server with its health and connections.
type server struct {
	address string
	failed  int  // checks in a row
	checked bool // at least once
	// excluded is why the server gets no connections, or nil.
	excluded error
	conns    map[net.Conn]struct{}
}

func (s *server) healthy() bool { return s.failed < maxFailures }

// takeConns returns the connections to a server and forgets them.
func (s *server) takeConns() []net.Conn {
	conns := slices.Collect(maps.Keys(s.conns))
	clear(s.conns)
	return conns
}

func closeAll(conns []net.Conn) {
	for _, c := range conns {
		_ = c.Close() // the connection is no longer used
	}
}

// Usable returns the cluster's servers that are not excluded, host:port, in the order of SetServers.
func (b *Balancer) Usable() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	var usable []string
	for _, s := range b.servers {
		if s.excluded == nil {
			usable = append(usable, s.address)
		}
	}
	return usable
}

func (b *Balancer) addresses() addresses {
	b.mu.Lock()
	defer b.mu.Unlock()
	var a addresses
	for _, s := range b.servers {
		a.servers = append(a.servers, s.address)
	}
	for _, s := range b.former {
		a.former = append(a.former, s.address)
	}
	return a
}

// SetServers replaces the servers and closes connections to removed ones. It rejects an empty list,
// with which the node could never connect again.
func (b *Balancer) SetServers(servers []string) error {
	if len(servers) == 0 {
		return errors.New("set servers of load balancer: the list is empty")
	}
	before := b.addresses()
	if !slices.Equal(servers, before.servers) {
		closeAll(b.replace(before.update(servers, b.opts.Fallback)))
	}
	return nil
}

// replace sets the servers and returns the connections to removed ones.
func (b *Balancer) replace(next addresses) []net.Conn {
	b.mu.Lock()
	defer b.mu.Unlock()
	known := slices.Concat(b.servers, b.former)
	find := func(list []string) []*server {
		var found []*server
		for _, a := range list {
			i := slices.IndexFunc(known, func(s *server) bool { return s.address == a })
			switch {
			case slices.ContainsFunc(found, func(s *server) bool { return s.address == a }):
			case i >= 0:
				found = append(found, known[i])
			default:
				found = append(found, b.newServer(a))
			}
		}
		return found
	}
	b.servers = find(next.servers)
	var removed []net.Conn
	for _, s := range known {
		if !slices.Contains(b.servers, s) {
			removed = append(removed, s.takeConns()...)
		}
	}
	b.former = find(next.former)
	for _, s := range b.former {
		s.failed, s.checked = maxFailures, false // until the next check
	}
	return removed
}

// newServer returns a server. The preferred one is not used before its first successful check.
func (b *Balancer) newServer(address string) *server {
	s := &server{address: address, conns: map[net.Conn]struct{}{}}
	if address == b.opts.Prefer {
		s.failed = maxFailures
	}
	return s
}

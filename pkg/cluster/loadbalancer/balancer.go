package loadbalancer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/pipe"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// dialTimeout is how long a connection to one server may take before the next one is tried.
const dialTimeout = 2 * time.Second

// Options configure a Balancer.
type Options struct {
	// Address is the address to listen on, host:port.
	Address string
	// Servers are the first servers, host:port.
	Servers []string
	// Fallback are addresses to use when no server responds, because all known ones may be
	// outdated.
	Fallback []string
	// Prefer is the server to use as long as it is healthy. If it is empty, all servers are equal.
	Prefer string
	// Check returns an error if a server is not healthy.
	Check func(ctx context.Context, server string) error
	// Exclude, if set, is an error of Check after which a server gets no connections, even if there is
	// no other one, until a check succeeds.
	Exclude error
}

// Balancer forwards connections to servers. It is safe for concurrent use.
type Balancer struct {
	opts    Options
	address atomic.Pointer[net.Addr]

	mu      sync.Mutex
	servers []*server
	former  []*server // used only while none of servers is healthy
	next    int       // index of the first server for the next connection
}

// New returns a balancer. Run starts it.
func New(opts Options) (*Balancer, error) {
	first := opts.Servers
	if len(first) == 0 {
		first = opts.Fallback
	}
	if len(first) == 0 {
		return nil, errors.New("create load balancer: no servers are known")
	}
	b := &Balancer{opts: opts}
	b.replace(addresses{}.update(first, opts.Fallback))
	return b, nil
}

// Listening returns nil when the balancer accepts connections.
func (b *Balancer) Listening(context.Context) error {
	if b.address.Load() == nil {
		return errors.New("load balancer is not listening yet")
	}
	return nil
}

// Ready returns nil when the balancer accepts connections and a server is healthy.
func (b *Balancer) Ready(ctx context.Context) error {
	if err := b.Listening(ctx); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if slices.ContainsFunc(slices.Concat(b.servers, b.former), (*server).healthy) {
		return nil
	}
	for _, s := range b.servers {
		if s.excluded != nil {
			return s.excluded
		}
	}
	return fmt.Errorf("none of the %d servers responds", len(b.servers))
}

// Run accepts connections until ctx ends. Then it closes all of them.
func (b *Balancer) Run(ctx context.Context) error {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", b.opts.Address)
	if err != nil {
		return fmt.Errorf("start load balancer: %w", err)
	}
	address := l.Addr()
	b.address.Store(&address)
	var all sync.WaitGroup
	defer all.Wait()
	inner, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(inner, func() {
		_ = l.Close() // ends Accept
		closeAll(b.takeAllConns())
	})()
	b.checkServers(inner) // so that the first connections go to a healthy server
	all.Go(func() { b.runChecks(inner) })
	for {
		client, err := l.Accept()
		switch {
		case ctx.Err() != nil:
			cancel()
			closeAll(b.takeAllConns())
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept connections of load balancer: %w", err)
		case err != nil: // too many open files, until other connections are closed
			log.G(ctx).WithError(err).Warn("load balancer failed to accept a connection")
			poll.Pause(ctx, checkInterval)
			continue
		}
		all.Go(func() { b.forward(inner, client) })
	}
}

func (b *Balancer) takeAllConns() []net.Conn {
	b.mu.Lock()
	defer b.mu.Unlock()
	var conns []net.Conn
	for _, s := range slices.Concat(b.servers, b.former) {
		conns = append(conns, s.takeConns()...)
	}
	return conns
}

// forward connects a client to a server and copies data until one of them closes the connection.
func (b *Balancer) forward(ctx context.Context, client net.Conn) {
	defer client.Close()
	upstream, s := b.dial(ctx)
	if upstream == nil {
		return
	}
	defer upstream.Close()
	if !b.addConns(ctx, s, client, upstream) {
		return
	}
	defer b.removeConns(s, client, upstream)
	pipe.Copy(upstream, client)
}

// addConns records connections to a server. It returns false if the server was removed in the
// meantime.
func (b *Balancer) addConns(ctx context.Context, s *server, conns ...net.Conn) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if ctx.Err() != nil || s.excluded != nil || !slices.Contains(b.servers, s) && !slices.Contains(b.former, s) {
		return false
	}
	for _, c := range conns {
		s.conns[c] = struct{}{}
	}
	return true
}

func (b *Balancer) removeConns(s *server, conns ...net.Conn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range conns {
		delete(s.conns, c)
	}
}

// dial connects to the first candidate that accepts the connection. It returns nil if none does.
func (b *Balancer) dial(ctx context.Context) (net.Conn, *server) {
	for _, s := range b.candidates() {
		conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", s.address)
		if err == nil {
			return conn, s
		}
		log.G(ctx).WithError(err).WithField("address", s.address).Debug("load balancer failed to connect to server")
	}
	return nil, nil
}

// candidates returns the servers in the order in which to try them: the preferred one, healthy ones
// in turn, healthy former ones, and the others, because their checks may be wrong.
func (b *Balancer) candidates() []*server {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.next++
	var preferred, healthy, others []*server
	for i := range b.servers {
		s := b.servers[(i+b.next)%len(b.servers)]
		switch {
		case s.excluded != nil:
		case !s.healthy():
			others = append(others, s)
		case s.address == b.opts.Prefer:
			preferred = append(preferred, s)
		default:
			healthy = append(healthy, s)
		}
	}
	for _, s := range b.former {
		if s.healthy() {
			healthy = append(healthy, s)
		}
	}
	return slices.Concat(preferred, healthy, others)
}

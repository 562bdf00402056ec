package loadbalancer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// echo is a server that sends its name and then what it receives.
type echo struct {
	name     string
	listener net.Listener
	mu       sync.Mutex
	failure  error
}

func newEcho(t *testing.T, name string) *echo {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	e := &echo{name: name, listener: l}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				fmt.Fprintln(c, e.name)
				for in := bufio.NewScanner(c); in.Scan(); {
					fmt.Fprintln(c, in.Text())
				}
			}()
		}
	}()
	return e
}

func (e *echo) address() string { return e.listener.Addr().String() }

func (e *echo) fail(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.failure = err
}

func (e *echo) health() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.failure
}

// start runs a balancer for servers.
func start(t *testing.T, change func(*Options), servers ...*echo) *Balancer {
	t.Helper()
	opts := Options{
		Address: "127.0.0.1:0",
		Check: func(_ context.Context, address string) error {
			for _, s := range servers {
				if s.address() == address {
					return s.health()
				}
			}
			return errors.New("no such server")
		},
	}
	for _, s := range servers {
		opts.Servers = append(opts.Servers, s.address())
	}
	if change != nil {
		change(&opts)
	}
	b, err := New(opts)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- b.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	if err := poll.Until(t.Context(), time.Minute, b.Ready); err != nil {
		t.Fatal(err)
	}
	return b
}

// connection is that of a client.
type connection struct {
	net.Conn
	in *bufio.Reader
}

// connect returns a connection and the name of the server that accepted it.
func connect(t *testing.T, b *Balancer) (*connection, string) {
	t.Helper()
	c, err := net.Dial("tcp", (*b.address.Load()).String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	if err := c.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	conn := &connection{c, bufio.NewReader(c)}
	name, err := conn.in.ReadString('\n')
	if err != nil {
		return conn, ""
	}
	return conn, name[:len(name)-1]
}

func (c *connection) alive() bool {
	if _, err := fmt.Fprintln(c, "hello"); err != nil {
		return false
	}
	answer, err := c.in.ReadString('\n')
	return err == nil && answer == "hello\n"
}

func TestConnectionsAreBalanced(t *testing.T) {
	t.Parallel()
	b := start(t, nil, newEcho(t, "a"), newEcho(t, "b"))
	count := map[string]int{}
	for range 10 {
		c, name := connect(t, b)
		if !c.alive() {
			t.Error("the server does not respond")
		}
		count[name]++
	}
	if count["a"] != 5 || count["b"] != 5 {
		t.Errorf("connections: %v", count)
	}
}

func TestPreferredServerIsUsedWhileHealthy(t *testing.T) {
	t.Parallel()
	local, other := newEcho(t, "local"), newEcho(t, "other")
	b := start(t, func(o *Options) { o.Prefer = local.address() }, other, local)
	for range 3 {
		if _, name := connect(t, b); name != "local" {
			t.Errorf("connected to %s", name)
		}
	}
	_ = local.listener.Close()
	if _, name := connect(t, b); name != "other" {
		t.Errorf("without the preferred server, connected to %q", name)
	}
}

// While no server is healthy, a client may get one that cannot serve it, such as an etcd learner.
func TestConnectionsToUnhealthyServersAreClosedLater(t *testing.T) {
	t.Parallel()
	learner, voter := newEcho(t, "learner"), newEcho(t, "voter")
	lb := start(t, func(o *Options) { o.Prefer = learner.address() }, learner, voter)
	for _, s := range []*echo{learner, voter} {
		s.fail(errors.New("not now"))
	}
	var early *connection
	if err := poll.Until(t.Context(), 20*time.Second, func(context.Context) error {
		if slices.ContainsFunc(lb.Status(), func(s ServerStatus) bool { return s.Healthy }) {
			return errors.New("a server is healthy")
		}
		c, name := connect(t, lb)
		if name != "learner" {
			return fmt.Errorf("connected to %q", name)
		}
		early = c
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	voter.fail(nil)
	if _, err := early.in.ReadString('\n'); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the connection is still open: %v", err)
	}
}

func TestConnectionsToHungServerAreClosed(t *testing.T) {
	t.Parallel()
	a, b := newEcho(t, "a"), newEcho(t, "b")
	lb := start(t, nil, a, b)
	var onA, onB *connection
	for onA == nil || onB == nil {
		switch c, name := connect(t, lb); name {
		case "a":
			onA = c
		case "b":
			onB = c
		}
	}
	a.fail(errors.New("no route")) // it still accepts connections, like a hung server
	started := time.Now()
	if _, err := onA.in.ReadString('\n'); err == nil {
		t.Error("the connection to the hung server is still open")
	}
	t.Logf("moved after %s", time.Since(started).Round(time.Millisecond))
	if !onB.alive() {
		t.Error("connections to the other server were closed, too")
	}
	for range 4 {
		if _, name := connect(t, lb); name != "b" {
			t.Errorf("connected to %q", name)
		}
	}
	a.fail(nil)
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		if _, name := connect(t, lb); name != "a" {
			return fmt.Errorf("connected to %q", name)
		}
		return nil
	}); err != nil {
		t.Errorf("a recovered server is not used: %v", err)
	}
}

func TestUnhealthyServersAreTriedIfNoneIsHealthy(t *testing.T) {
	t.Parallel()
	a := newEcho(t, "a")
	b := start(t, nil, a)
	a.fail(errors.New("the check is wrong"))
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		if b.Ready(t.Context()) == nil {
			return errors.New("still ready")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if _, name := connect(t, b); name != "a" {
		t.Errorf("connected to %q", name)
	}
}

func TestOneFailedCheckLeavesTheBalancerReady(t *testing.T) {
	t.Parallel()
	results, checking := make(chan error), make(chan struct{})
	b := start(t, func(o *Options) {
		o.Check = func(context.Context, string) error {
			select {
			case checking <- struct{}{}:
				return <-results
			case <-t.Context().Done():
				return nil
			}
		}
	}, newEcho(t, "a"))
	defer close(results)
	for _, result := range []error{nil, context.DeadlineExceeded} {
		<-checking
		results <- result
	}
	<-checking // the previous result is recorded
	if err := b.Ready(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestSetServersReplacesServers(t *testing.T) {
	t.Parallel()
	a, b := newEcho(t, "a"), newEcho(t, "b")
	lb := start(t, nil, a)
	onA, _ := connect(t, lb)
	if err := lb.SetServers([]string{b.address()}); err != nil {
		t.Fatal(err)
	}
	if onA.alive() {
		t.Error("a connection to a server that was removed is still open")
	}
	if _, name := connect(t, lb); name != "b" {
		t.Errorf("connected to %q", name)
	}
	if err := lb.SetServers(nil); err == nil || !slices.Equal(lb.Usable(), []string{b.address()}) {
		t.Errorf("an empty list was accepted: %v", lb.Usable())
	}
	if _, err := New(Options{}); err == nil {
		t.Error("a balancer without servers was created")
	}
}

func TestConnectionsToOnlyServerStayUnlessItIsDown(t *testing.T) {
	t.Parallel()
	only := newEcho(t, "only")
	b := start(t, nil, only)
	conn, err := net.Dial("tcp", (*b.address.Load()).String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	in := bufio.NewScanner(conn)
	in.Scan() // the name
	echoes := func() bool {
		for range maxFailures {
			b.checkServers(t.Context())
		}
		fmt.Fprintln(conn, "hello")
		return in.Scan()
	}
	only.fail(context.DeadlineExceeded)
	if !echoes() {
		t.Fatal("the connection to a slow server was closed")
	}
	_ = only.listener.Close()
	if echoes() {
		t.Error("the connection to a server that is down stayed open")
	}
}

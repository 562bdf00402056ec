package backend

import (
	"context"
	"errors"
	"net"
	"net/http/httptest"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// dropAnswers makes the kernel discard all packets that arrive for a connection.
func dropAnswers(t *testing.T, c *net.TCPConn) {
	t.Helper()
	raw, err := c.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	nothing := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET}}
	closed := raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &nothing)
	})
	if err := errors.Join(closed, err); err != nil {
		t.Fatal(err)
	}
}

func TestSilentEndpointIsAvoidedUntilItAnswers(t *testing.T) {
	t.Parallel()
	a, b := httptest.NewServer(nil), httptest.NewServer(nil)
	defer a.Close()
	defer b.Close()
	u := upstream(t, routing.Backend{}, a.Listener.Addr().String(), b.Listener.Addr().String())
	lost, other := u.set.Endpoints()[0], u.set.Endpoints()[1]
	connect := func(e *Endpoint) *net.TCPConn {
		c, err := dial(context.WithValue(u.withTarget(t.Context(), e), connectTimeoutKey{}, time.Minute), "tcp", e.Address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c.(*net.TCPConn)
	}
	busy, idle, served, healthy := connect(lost), connect(lost), connect(lost), connect(other)
	lost.silent.Store(true)
	lost.missed.Store(lostProbes)
	for range 50 {
		if u.set.pick(nil) == lost {
			t.Fatal("a silent endpoint gets requests")
		}
	}
	dropAnswers(t, idle)
	lost.setKeepAlive(eagerKeepAlive)
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		handleSilence(busy, lost, lostChecks)
		if _, open := stateOf(idle); open {
			return errors.New("an idle connection without answers stays open")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if _, open := stateOf(served); !open {
		t.Error("a connection that the endpoint still answers was closed")
	}
	if _, open := stateOf(healthy); !open {
		t.Error("a connection to another endpoint was closed")
	}
	if _, err := dial(u.withTarget(t.Context(), lost), "tcp", lost.Address); !errors.Is(err, errSilent) {
		t.Errorf("a request connects to a silent endpoint: %v", err)
	}
	other.silent.Store(true)
	connect(lost) // the last endpoints are still tried
	lost.probe()
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		if lost.avoided() {
			return errors.New("an endpoint that answers is still avoided")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

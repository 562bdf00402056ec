package backend

import (
	"context"
	"errors"
	"net"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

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
	busy, idle, healthy := connect(lost), connect(lost), connect(other)
	lost.silent.Store(true)
	lost.missed.Store(lostProbes)
	for range 50 {
		if u.set.pick(nil) == lost {
			t.Fatal("a silent endpoint gets requests")
		}
	}
	handleSilence(busy, lost, lostChecks)
	if _, open := stateOf(idle); open {
		t.Error("an idle connection to a silent endpoint stays open")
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

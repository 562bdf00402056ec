package join

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/host/fencing"
)

func TestCopyOfARunningAgentIsRejected(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	original := h.machine(t, "one", "192.0.2.11", h.token(t, token.Agent))
	if _, err := enter(t, original); err != nil {
		t.Fatal(err)
	}
	h.awaitMachine(t, "one", func(m registry.Machine) bool { return m.Name != "" })
	clone := original // it shares the files
	clone.Node.IPs = []netip.Addr{netip.MustParseAddr("192.0.2.12")}
	for _, responds := range []bool{true, false} { // the original restarts
		h.responds.Store(responds)
		if _, err := enter(t, clone); !IsCopy(err) || !strings.Contains(err.Error(), "192.0.2.11") || !strings.Contains(err.Error(), "192.0.2.12") {
			t.Fatalf("the original responds: %t: %v", responds, err)
		}
		h.awaitMachine(t, "one", func(m registry.Machine) bool { return m.Copy.Recent(time.Now()) })
	}
	if _, err := enter(t, original); err != nil {
		t.Errorf("the original: %v", err)
	}
	if err := registry.Update(t.Context(), h.docs, "one", func(m *registry.Machine) error {
		m.Copy.Seen = m.Copy.Seen.Add(-time.Hour)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	h.awaitMachine(t, "one", func(m registry.Machine) bool { return !m.Copy.Recent(time.Now()) })
	if _, err := enter(t, clone); err != nil {
		t.Errorf("after the original was shut down: %v", err)
	}
}

func TestAgentTakesNothingFromAnOutdatedServer(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	cfg := h.machine(t, "one", "192.0.2.11", h.token(t, token.Agent))
	if _, err := enter(t, cfg); err != nil {
		t.Fatal(err)
	}
	m, err := NewMember(cfg)
	if err != nil {
		t.Fatal(err)
	}
	h.generation.Store(fencing.Generation{Stage: fencing.SQLite})
	err = m.request(t.Context(), m.configured, true, m.current(true, nil, func(context.Context, *Client) error { return nil }))
	if !errors.Is(err, fencing.ErrOutdated) {
		t.Errorf("got %v", err)
	}
}

func TestOnlyServersCanSupersedeAServer(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	cfg := h.machine(t, "one", "192.0.2.11", h.token(t, token.Agent))
	if _, err := enter(t, cfg); err != nil {
		t.Fatal(err)
	}
	address := h.Listener.Addr().String()
	if err := (&Member{paths: cfg.Paths()}).request(t.Context(), address, true, func(ctx context.Context, c *Client) error {
		return c.do(ctx, http.MethodPost, epochPath, fencing.Known{}, &struct{}{})
	}); err == nil || h.notices.Load() != 0 {
		t.Errorf("an agent: %v", err)
	}
	if err := Supersede(t.Context(), h.cfg.Paths(), address, fencing.Known{}); err != nil || h.notices.Load() != 1 {
		t.Errorf("a server: %v", err)
	}
}

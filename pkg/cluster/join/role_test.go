package join

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// withToken returns the Member of a machine with another token.
func withToken(t *testing.T, cfg config.Config, text string) *Member {
	t.Helper()
	cfg.Token = text
	m, err := NewMember(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestAgentBecomesAServerOnlyWithAServerToken(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	cfg := h.machine(t, "two", "192.0.2.12", h.token(t, token.Agent))
	if _, err := enter(t, cfg); err != nil {
		t.Fatal(err)
	}
	before, err := registry.Get(t.Context(), h.docs, "two")
	if err != nil {
		t.Fatal(err)
	}
	var rejected *RejectedError
	err = withToken(t, cfg, "").request(t.Context(), strings.TrimPrefix(h.URL, "https://"), true, func(ctx context.Context, c *Client) error {
		_, err := c.Server(ctx, ServerRequest{Name: "two", IPs: cfg.Node.IPs})
		return err
	})
	if !errors.As(err, &rejected) || rejected.Status != http.StatusForbidden {
		t.Errorf("with the node's certificate: %v", err)
	}
	if err := becomeServer(t, cfg); !errors.As(err, &rejected) || atomicfile.Exists(pki.CAFiles(cfg.Paths(), pki.ServerCA).Key) {
		t.Errorf("with an agent token: %v", err)
	}
	cfg.Token = h.token(t, token.Server)
	if err := becomeServer(t, cfg); err != nil {
		t.Fatal(err)
	}
	if m, err := registry.Get(t.Context(), h.docs, "two"); err != nil || m.Role != registry.Server || len(m.Keys) != 1 || m.Keys[0] != before.Keys[0] {
		t.Errorf("the record was %+v and is %+v, %v", before, m, err)
	}
}

func TestTryTokenChecksTheRoleAndDoesNotUseTheToken(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	cfg := h.machine(t, "two", "192.0.2.12", h.token(t, token.Agent))
	if _, err := enter(t, cfg); err != nil {
		t.Fatal(err)
	}
	secret := func(role token.Role) string { return strings.SplitN(h.token(t, role), ".", 5)[4] }
	once := h.create(t, token.Record{Role: token.Server, Once: true})
	for name, c := range map[string]struct {
		token string
		valid bool
	}{
		"one-time token":   {once, true},
		"the same again":   {once, true},
		"server's secret":  {secret(token.Server), true},
		"agent's secret":   {secret(token.Agent), false},
		"an expired token": {h.create(t, token.Record{Role: token.Server, Expires: time.Now().Add(-time.Minute)}), false},
	} {
		if _, err := withToken(t, cfg, c.token).TryToken(t.Context(), token.Server); (err == nil) != c.valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestEvictedServerReturnsAsAnAgent(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	cfg := h.machine(t, "two", "192.0.2.12", h.token(t, token.Server))
	if err := errors.Join(becomeServer(t, cfg), pki.New(cfg).Ensure(t.Context())); err != nil {
		t.Fatal(err)
	}
	m := withToken(t, cfg, h.token(t, token.Agent))
	if m.Evicted(t.Context()) {
		t.Error("a server of the cluster counts as evicted")
	}
	if err := registry.Update(t.Context(), h.docs, "two", func(m *registry.Machine) error {
		m.API, m.APINames, m.State = "192.0.2.12:6443", pki.APINames(cfg), registry.Evicted
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	h.awaitMachine(t, "two", func(m registry.Machine) bool { return m.State == registry.Evicted })
	if !m.Evicted(t.Context()) {
		t.Error("an evicted server does not count as evicted")
	}
	if err := m.ReturnAsAgent(t.Context(), func(Cluster) (config.Config, error) { return cfg, nil }); err != nil {
		t.Fatal(err)
	}
	h.awaitMachine(t, "two", func(m registry.Machine) bool {
		return m.Role == registry.Agent && m.State == registry.Joined && len(m.APINames) == 0
	})
}

package join

import (
	"bytes"
	"context"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
)

func becomeServer(t *testing.T, cfg config.Config) error {
	t.Helper()
	member, err := NewMember(cfg)
	if err != nil {
		return err
	}
	_, err = member.JoinServers(t.Context(), func(c Cluster) (config.Config, error) { return cfg.WithClusterSettings(c.Settings, nil) })
	return err
}

// keyFiles returns the paths of some keys that all servers share.
func keyFiles(p config.Paths) []string {
	return []string{pki.CAFiles(p, pki.ServerCA).Key, pki.CAFiles(p, pki.ClientCA).Cert, pki.SealingFile(p), p.TokenFile, p.AgentTokenFile}
}

func TestJoiningServerGetsEncryptedKeys(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	cfg := h.machine(t, "two", "192.0.2.12", h.token(t, token.Server))
	if err := becomeServer(t, cfg); err != nil {
		t.Fatal(err)
	}
	for _, path := range keyFiles(cfg.Paths()) {
		rel, err := filepath.Rel(cfg.DataDir, path)
		if err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if want, err := os.ReadFile(filepath.Join(h.cfg.DataDir, rel)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s differs from the cluster's: %v", rel, err)
		}
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", rel, info, err)
		}
	}
	if strings.Contains(h.responses.String(), "PRIVATE KEY") {
		t.Error("a response contains an unencrypted private key")
	}
	// It can sign its own certificates with the same CAs.
	if err := pki.New(cfg).Ensure(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestInvalidServersAreRejected(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	valid := h.token(t, token.Server)
	for name, c := range map[string]struct {
		name, address, token, want string
		err                        error
	}{
		"agent's token":  {"two", "192.0.2.12", h.token(t, token.Agent), "agent token agent cannot add a server", nil},
		"wrong secret":   {"two", "192.0.2.12", valid + "x", "the token is invalid", nil},
		"the hub's name": {"hub", "192.0.2.12", valid, "already registered by another machine", nil},
		"its address":    {"two", "192.0.2.1", valid, "already registered by node hub", nil},
		"SQLite stays":   {"two", "192.0.2.12", valid, "by its configuration", &registry.RejectedError{Reason: "its datastore is SQLite, by its configuration"}},
	} {
		h.addServer = c.err
		cfg := h.machine(t, c.name, c.address, c.token)
		err := becomeServer(t, cfg)
		var rejected *RejectedError
		if !errors.As(err, &rejected) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
		for _, path := range keyFiles(cfg.Paths()) {
			if _, err := os.Stat(path); err == nil {
				t.Errorf("%s: the machine has %s", name, path)
			}
		}
	}
}

func TestSkew(t *testing.T) {
	t.Parallel()
	for other, valid := range map[string]bool{"v1.37.2": true, "v1.36.0": true, "v1.38.1": true, "v1.35.9": false, "v1.39.0": false, "v2.37.0": false, "": false} {
		if err := checkSkew("v1.37.2", other); (err == nil) != valid {
			t.Errorf("%q: %v", other, err)
		}
	}
}

// A server whose Node was deleted comes back with an empty disk.
func TestReinstalledServerWaitsForItsName(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	before := registry.Request{Name: "two", Role: registry.Server, Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.12")}, API: "192.0.2.12:6443", Key: "lost"}
	if err := registry.Register(t.Context(), h.docs, before, time.Now()); err != nil {
		t.Fatal(err)
	}
	if err := registry.MarkLeaving(t.Context(), h.docs, "two", time.Now()); err != nil {
		t.Fatal(err)
	}
	cfg := h.machine(t, "two", "192.0.2.12", h.token(t, token.Server))
	done := make(chan error, 1)
	go func() { done <- becomeServer(t, cfg) }()
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		h.mu.Lock()
		defer h.mu.Unlock()
		if !strings.Contains(h.responses.String(), "reserved for another machine") {
			return errors.New("the server has not rejected it yet")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if err := registry.Remove(t.Context(), h.docs, "two"); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
}

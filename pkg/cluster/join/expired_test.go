package join

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// expire replaces a node's certificate with one of the same CA and key that has expired.
func (h *hub) expire(t *testing.T, cfg config.Config) (serial *big.Int) {
	t.Helper()
	return h.redate(t, cfg, time.Now().Add(-time.Hour), time.Now().Add(-time.Minute))
}

// redate gives the certificate of a node other dates.
func (h *hub) redate(t *testing.T, cfg config.Config, from, to time.Time) (serial *big.Int) {
	t.Helper()
	signer, err := pki.ReadPair(pki.CAFiles(h.cfg.Paths(), pki.ClientCA))
	if err != nil {
		t.Fatal(err)
	}
	ca, err := tls.X509KeyPair(signer.Cert, signer.Key)
	if err != nil {
		t.Fatal(err)
	}
	files := pki.FilesOf(cfg.Paths(), pki.Kubelet)
	own, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		t.Fatal(err)
	}
	c := *own.Leaf
	c.SerialNumber = big.NewInt(7)
	c.NotBefore = from
	c.NotAfter = to
	der, err := x509.CreateCertificate(rand.Reader, &c, ca.Leaf, own.Leaf.PublicKey, ca.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(files.Cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	return c.SerialNumber
}

func TestNodeWithExpiredCertificateNeedsNoTokenWhileItIsJoined(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	cfg := h.machine(t, "one", "192.0.2.11", h.token(t, token.Agent))
	if _, err := enter(t, cfg); err != nil {
		t.Fatal(err)
	}
	serial := h.expire(t, cfg)
	if _, err := h.tokens.Rotate(t.Context(), token.Agent, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := enter(t, cfg); err != nil {
		t.Fatal(err)
	}
	files := pki.FilesOf(cfg.Paths(), pki.Kubelet)
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil || pair.Leaf.SerialNumber.Cmp(serial) == 0 || time.Until(pair.Leaf.NotAfter) < 20*24*time.Hour {
		t.Errorf("the node has certificate %v, %v", pair.Leaf, err)
	}

	for want, change := range map[registry.State]func(context.Context, *state.Store, string, time.Time) error{
		registry.Leaving: registry.MarkLeaving, registry.Evicted: registry.Evict,
	} {
		h.expire(t, cfg)
		if err := change(t.Context(), h.docs, "one", time.Now()); err != nil {
			t.Fatal(err)
		}
		h.awaitMachine(t, "one", func(m registry.Machine) bool { return m.State == want })
		if _, err := enter(t, cfg); err == nil || !strings.Contains(err.Error(), "token") {
			t.Errorf("%s, with the token from before a rotation: %v", want, err)
		}
		valid := cfg
		valid.Token = h.token(t, token.Agent)
		if _, err := enter(t, valid); err != nil {
			t.Errorf("%s, with the current token: %v", want, err)
		}
	}
}

func TestDeletedAgentTokenLetsNoMachineJoin(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	old := h.token(t, token.Agent)
	joined := h.machine(t, "one", "192.0.2.11", old)
	if _, err := enter(t, joined); err != nil {
		t.Fatal(err)
	}
	if err := h.tokens.Delete(t.Context(), string(token.Agent)); err != nil {
		t.Fatal(err)
	}
	_, err := enter(t, h.machine(t, "two", "192.0.2.12", old))
	var refused *RejectedError
	if !errors.As(err, &refused) || !strings.Contains(err.Error(), "run kelp token create on a server") {
		t.Errorf("a new machine: %v", err)
	}
	if _, err := enter(t, joined); err != nil {
		t.Errorf("a machine that joined before: %v", err)
	}
	if _, err := enter(t, h.machine(t, "two", "192.0.2.12", h.create(t, token.Record{Role: token.Agent}))); err != nil {
		t.Errorf("a new machine with another token: %v", err)
	}
}

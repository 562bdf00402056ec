package join

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/pki"
)

func TestNodeReplacesCertificateFromTheFutureWithoutToken(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	cfg := h.machine(t, "one", "192.0.2.11", h.token(t, token.Agent))
	if _, err := enter(t, cfg); err != nil {
		t.Fatal(err)
	}
	h.redate(t, cfg, time.Now().AddDate(1, 0, 0), time.Now().AddDate(2, 0, 0))
	if _, err := h.tokens.Rotate(t.Context(), token.Agent, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := enter(t, cfg); err != nil {
		t.Fatal(err)
	}
	chain, err := pki.ReadChain(pki.FilesOf(cfg.Paths(), pki.Kubelet).Cert)
	if err != nil {
		t.Fatal(err)
	}
	if from := chain[0].NotBefore; from.After(time.Now()) {
		t.Errorf("the certificate is valid from %s", from)
	}
}

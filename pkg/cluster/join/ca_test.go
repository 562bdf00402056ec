package join

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/pki"
)

func caOf(t *testing.T, h *hub) []byte {
	t.Helper()
	text, err := os.ReadFile(pki.CAFiles(h.cfg.Paths(), pki.ServerCA).Cert)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// An attacker between the machine and the server may add a CA to the cluster's.
func TestOnlyCAInTokenIsTrusted(t *testing.T) {
	t.Parallel()
	h, stranger := newHub(t), newHub(t)
	cluster, attacker := caOf(t, h), caOf(t, stranger)
	chain, err := pki.ParseChain(cluster)
	if err != nil {
		t.Fatal(err)
	}
	machine := token.New(pki.CAHash(chain[0]), token.Agent, "agent")
	for name, c := range map[string]struct {
		served []byte
		want   string // "" if it is rejected
	}{
		"the cluster's":    {cluster, string(cluster)},
		"one after it":     {slices.Concat(cluster, attacker), string(cluster)},
		"one before it":    {slices.Concat(attacker, cluster), ""},
		"another one":      {attacker, ""},
		"another and text": {slices.Concat(attacker, []byte("text"), cluster, attacker), ""},
	} {
		proxy := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(c.served) }))
		got, _, err := FetchCA(t.Context(), strings.TrimPrefix(proxy.URL, "https://"), machine)
		proxy.Close()
		if string(got) != c.want || (c.want == "") != errors.Is(err, ErrOtherCluster) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestTokenIsValidAfterCARotation(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	before, err := os.ReadFile(h.cfg.Paths().AgentTokenFile)
	if err != nil {
		t.Fatal(err)
	}
	old, err := token.Parse(string(before))
	if err != nil {
		t.Fatal(err)
	}
	have, err := pki.ReadSharedKeys(h.cfg.Paths())
	if err != nil {
		t.Fatal(err)
	}
	next, err := have.Rotate(nil, time.Now().Add(-time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	if err := pki.New(h.cfg).Adopt(t.Context(), next); err != nil {
		t.Fatal(err)
	}
	server := strings.TrimPrefix(h.URL, "https://")
	text, trusted, err := FetchCA(t.Context(), server, old)
	if err != nil || !trusted {
		t.Fatalf("trusted %v, %v", trusted, err)
	}
	// The hub still has a certificate of the old CA.
	trust, err := pki.ClientTLS(text)
	if err != nil {
		t.Fatal(err)
	}
	c := NewClient(server, trust, old)
	defer c.Close()
	got, err := c.Cluster(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got.CAs[pki.ServerCA] != string(next.Pairs[pki.ServerCA].Cert) {
		t.Error("the machine got other CAs than the cluster's")
	}
	// New tokens have the same hash as old ones.
	path, err := h.tokens.Rotate(t.Context(), token.Agent, 0)
	if err != nil {
		t.Fatal(err)
	}
	after, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if current, err := token.Parse(string(after)); err != nil || current.Hash != old.Hash {
		t.Errorf("the hash was %.12s and is %.12s, %v", old.Hash, current.Hash, err)
	}
}

package settings

import (
	"os"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/pki"
)

func TestServersShareSecretSettings(t *testing.T) {
	t.Parallel()
	const address, other = "https://example.com/hush", "https://example.com/other"
	first, second := cluster(t)
	recovered := server(t, "first", "192.0.2.3")
	documents := documentsOf(first, kinetest.Start(t))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.MkdirAll(first.Paths().TLS, 0o700))
	must(os.WriteFile(pki.SealingFile(first.Paths()), []byte("a key of all servers"), 0o600))
	start := func(when, want string, servers ...config.Config) {
		t.Helper()
		for _, cfg := range servers {
			s := NewSecrets(cfg, documents, func(config.Alerts) {})
			must(s.exchange(t.Context(), !stored(t, cfg).Joined()))
			must(s.save())
			if got := Alerts(cfg).Webhook; got != want { // without the datastore
				t.Errorf("%s: %s has %q, want %q", when, cfg.Node.Name, got, want)
			}
		}
	}
	change := func(cfg config.Config, value string) error {
		return Change(t.Context(), cfg, documents, map[string][]string{webhook: {value}})
	}

	first.Alerts.Webhook = address
	start("set in the file", address, first, second, recovered)
	sealed, err := state.Get[map[string][]byte](t.Context(), documents, secretsDocument)
	must(err)
	if _, forAgents := first.ClusterSettings()[webhook]; forAgents || strings.Contains(string(sealed[webhook]), "hush") {
		t.Error("agents or readers of the datastore get the URL")
	}
	if change(first, other) == nil {
		t.Error("the command overrides the file of its server")
	}
	if err := change(second, "ftp://hush"); err == nil || strings.Contains(err.Error(), "hush") {
		t.Errorf("invalid URL: %v", err)
	}
	must(change(second, other))
	start("set by the command", other, second, recovered)
	start("first server starts again", address, first, second)
	first.Alerts.Webhook = ""
	start("removed from the file", "", first, second, recovered)
}

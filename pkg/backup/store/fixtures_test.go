package store

import (
	"bytes"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/pki"
)

func machine(t *testing.T) config.Config {
	t.Helper()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	cfg.Kubeconfig.Path = filepath.Join(cfg.DataDir, "kubeconfig.yaml")
	cfg, err := cfg.Complete(config.Host{Name: "one", IPv4: netip.MustParseAddr("192.0.2.1")})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// newServer returns a machine with the keys and the token of a new cluster.
func newServer(t *testing.T) config.Config {
	t.Helper()
	cfg := machine(t)
	if err := errors.Join(pki.New(cfg).Ensure(t.Context()), token.Ensure(cfg)); err != nil {
		t.Fatal(err)
	}
	return cfg
}

func writeAndOpen(t *testing.T, opts snapshotfile.Options) *snapshotfile.Snapshot {
	t.Helper()
	file := filepath.Join(t.TempDir(), "snapshot")
	var content bytes.Buffer
	_, err := snapshotfile.Write(t.Context(), &content, records.Source{Client: kinetest.Start(t)()}, opts)
	if err := errors.Join(err, os.WriteFile(file, content.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	s, err := snapshotfile.Open(file, snapshotfile.Passphrases(opts.Seal.Passphrase))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

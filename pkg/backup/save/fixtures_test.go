package save

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
)

var noon = time.Date(2025, 11, 24, 12, 0, 0, 0, time.UTC)

func entry(name, reason, node string, age time.Duration) store.Entry {
	return store.Entry{Name: name + store.Compressed, Metadata: snapshotfile.Metadata{Reason: reason, Node: node, Created: noon.Add(-age)}}
}

// drop writes a snapshot and its description to a directory.
func drop(t *testing.T, d store.Dir, e store.Entry) store.Entry {
	t.Helper()
	e.Location = d.Path(e.Name)
	if err := os.WriteFile(e.Location, []byte("content"), 0o600); err != nil {
		t.Fatal(err)
	}
	if e.Size == 0 {
		e.Size = int64(len("content"))
	}
	text, err := json.Marshal(e)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(e.Location+".json", text, 0o600); err != nil {
		t.Fatal(err)
	}
	return e
}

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

func withToken(cfg, of config.Config) config.Config {
	cfg.TokenFile = of.Paths().TokenFile
	return cfg
}

// oldServer returns the migrated server of an earlier release, and a snapshot that the release saved.
func oldServer(t *testing.T, format int) (config.Config, *snapshotfile.Snapshot) {
	t.Helper()
	cfg := formatstest.Unpack(t, format, formatstest.Server)
	if err := formats.MigrateDirectory(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	s, _, err := backup.KeyringOf(cfg).Decrypt(filepath.Join(cfg.DataDir, formatstest.Snapshot))
	if err != nil || s.Format != format {
		t.Fatalf("snapshot of format %d: %+v, %v", format, s, err)
	}
	return cfg, s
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

func writeFiles(t *testing.T, files map[string]string) {
	t.Helper()
	for file, content := range files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(content), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

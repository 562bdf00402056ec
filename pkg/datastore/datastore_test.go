package datastore

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func TestEndpointOfEachKind(t *testing.T) {
	t.Parallel()
	for kind, want := range map[config.DatastoreKind]Endpoint{
		config.DatastoreAuto:   {URLs: []string{"unix:///run/kelp/kine.sock"}},
		config.DatastoreSQLite: {URLs: []string{"unix:///run/kelp/kine.sock"}},
		config.DatastoreEtcd: {
			URLs:   []string{"https://127.0.0.1:2379"},
			CAFile: "/d/server/tls/etcd-ca.crt", CertFile: "/d/server/tls/etcd-client.crt", KeyFile: "/d/server/tls/etcd-client.key",
		},
	} {
		cfg := config.Default()
		cfg.DataDir, cfg.Datastore.Kind = "/d", kind
		if diff := cmp.Diff(want, New(cfg).Endpoint()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", kind, diff)
		}
	}
}

func TestReadyOnlyWhileRunning(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "store")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	cfg := config.Default()
	cfg.DataDir = dir
	paths := cfg.Paths()
	paths.RunDir, paths.KineSocket = dir, filepath.Join(dir, "kine.sock")
	store := NewAt(cfg, paths)
	for range 2 { // a stopped datastore can run again
		early, cancelEarly := context.WithTimeout(t.Context(), 100*time.Millisecond)
		if err := store.Ready(early); err == nil {
			t.Error("ready before Run")
		}
		cancelEarly()
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { done <- store.Run(ctx) }()
		if err := poll.Until(ctx, 10*time.Second, store.Ready); err != nil {
			t.Fatalf("%v", err)
		}
		cancel()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
}

// A configuration that names another datastore than the one with the data is rejected: it would
// start an empty cluster.
func TestCheckRejectsDatastoreWithoutTheData(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		has    func(config.Paths) string
		wanted map[config.DatastoreKind]string // the expected error
	}{
		"nothing": {nil, map[config.DatastoreKind]string{config.DatastoreAuto: "", config.DatastoreSQLite: "", config.DatastoreEtcd: "", config.DatastoreExternal: ""}},
		"SQLite": {func(p config.Paths) string { return p.SQLiteFile }, map[config.DatastoreKind]string{
			config.DatastoreAuto: "", config.DatastoreSQLite: "", config.DatastoreEtcd: "" /* after a move */, config.DatastoreExternal: "data is in SQLite",
		}},
		"etcd": {func(p config.Paths) string { return filepath.Join(p.Etcd, "member", "wal", "0.wal") }, map[config.DatastoreKind]string{
			config.DatastoreAuto: "", config.DatastoreSQLite: "data is in etcd", config.DatastoreEtcd: "", config.DatastoreExternal: "data is in etcd",
		}},
		"external": {func(p config.Paths) string { return p.ExternalFile }, map[config.DatastoreKind]string{
			config.DatastoreAuto: "external datastore", config.DatastoreSQLite: "external datastore", config.DatastoreEtcd: "external datastore", config.DatastoreExternal: "",
		}},
	} {
		cfg := config.Default()
		cfg.DataDir = t.TempDir()
		if c.has != nil {
			file := c.has(cfg.Paths())
			if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(file, []byte("x"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for kind, want := range c.wanted {
			cfg.Datastore = config.Datastore{Kind: kind}
			if kind == config.DatastoreExternal {
				cfg.Datastore.Endpoint = "https://192.0.2.9:2379"
			}
			if err := Check(cfg); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("data in %s, configured %s: %v, want %q", name, kind, err, want)
			}
		}
	}
}

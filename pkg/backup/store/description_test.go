package store

import (
	"bytes"
	"net/http"
	"os"
	"sync/atomic"
	"testing"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/records"
)

// The object store also fails the first request.
func TestRetentionKeepsSnapshotsThatUserBrought(t *testing.T) {
	t.Parallel()
	old := entry("downloaded", Scheduled, "one", 0)
	server := newServer(t)
	seal, _, err := backup.NewSeal(server.Paths())
	if err != nil {
		t.Fatal(err)
	}
	verify := func(path string) (Entry, error) {
		s, _, err := backup.KeyringOf(server).Decrypt(path)
		if err != nil {
			return Entry{}, err
		}
		return UpdateDescription(s, noon)
	}
	var file bytes.Buffer
	if _, err := snapshotfile.Write(t.Context(), &file, records.Source{Client: kinetest.Start(t)()}, snapshotfile.Options{Metadata: old.Metadata, Seal: seal, Compress: true}); err != nil {
		t.Fatal(err)
	}
	var asked atomic.Bool
	cfg, _ := storeWith(t, func(w http.ResponseWriter, r *http.Request) {
		if !asked.Swap(true) {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		http.ServeContent(w, r, "", noon, bytes.NewReader(file.Bytes()))
	})
	cfg.DataDir = server.DataDir
	b, err := OpenBucket(t.Context(), cfg.S3, noAPI)
	if err != nil {
		t.Fatal(err)
	}
	d := Dir(t.TempDir())
	if _, err := b.Download(t.Context(), backup.KeyringOf(cfg), old.Name, d); err != nil {
		t.Fatal(err)
	}
	if e, err := verify(d.Path(old.Name)); err != nil || e.Uploaded != b.URL(old.Name) {
		t.Errorf("after verification, the copy is %q: %v", e.Uploaded, err)
	}
	if err := os.WriteFile(d.Path("copied"+Compressed), file.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := verify(d.Path("copied" + Compressed)); err != nil {
		t.Fatal(err)
	}
	lost := entry("lost-cluster", Scheduled, "one", 0)
	lost.Cluster = "lost"
	for _, e := range []Entry{lost, entry("older", Scheduled, "one", -1), entry("newest", Scheduled, "one", -2)} {
		drop(t, d, e)
	}
	if deleted, err := d.prune(retention{Keep: 1}, serverOne, noon); err != nil || names(deleted) != "older" {
		t.Errorf("deleted %q, %v", names(deleted), err)
	}
}

// sealedSnapshot returns a server, and a snapshot with a setting and a file that lacks another server.
func sealedSnapshot(t *testing.T) (config.Config, *snapshotfile.Snapshot) {
	t.Helper()
	server := newServer(t)
	seal, caHash, err := backup.NewSeal(server.Paths())
	if err != nil {
		t.Fatal(err)
	}
	return server, writeAndOpen(t, snapshotfile.Options{
		Metadata: snapshotfile.Metadata{Cluster: "the-id", CAHash: caHash, Settings: map[string][]string{"network.clusterCIDRs": {"10.50.0.0/16"}}}, Seal: seal,
		Files: func(add func(snapshotfile.File) error) ([]string, error) {
			return []string{"the files of server two"}, add(snapshotfile.File{Name: "one/manifests/web.yaml", Content: []byte("kind: Web")})
		},
	})
}

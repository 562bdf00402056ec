package backup

import (
	"bytes"
	"net/http"
	"os"
	"sync/atomic"
	"testing"

	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/records"
)

// The object store also fails the first request.
func TestRetentionKeepsSnapshotsThatUserBrought(t *testing.T) {
	t.Parallel()
	old := entry("downloaded", Scheduled, "one", 0)
	seal := snapshotfile.Seal{MAC: func(string) ([]byte, error) { return []byte("mac"), nil }}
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
	cfg.DataDir = t.TempDir()
	b, err := OpenBucket(t.Context(), cfg.S3, NoAPI)
	if err != nil {
		t.Fatal(err)
	}
	d := Dir(t.TempDir())
	if _, err := b.Download(t.Context(), cfg, old.Name, d.Path(old.Name)); err != nil {
		t.Fatal(err)
	}
	if e, err := Verify(d.Path(old.Name), noon); err != nil || e.Uploaded != b.URL(old.Name) {
		t.Errorf("after verification, the copy is %q: %v", e.Uploaded, err)
	}
	if err := os.WriteFile(d.Path("copied"+compressed), file.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Verify(d.Path("copied"+compressed), noon); err != nil {
		t.Fatal(err)
	}
	lost := entry("lost-cluster", Scheduled, "one", 0)
	lost.Cluster = "lost"
	for _, e := range []Entry{lost, entry("older", Scheduled, "one", -1), entry("newest", Scheduled, "one", -2)} {
		drop(t, d, e)
	}
	if deleted, err := d.Prune(Retention{Keep: 1}, "one", noon); err != nil || names(deleted) != "older" {
		t.Errorf("deleted %q, %v", names(deleted), err)
	}
}

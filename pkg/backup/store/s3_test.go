package store

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/fencing"
)

// objectStore is an S3 server that lists objects in pages and deletes them.
type objectStore struct {
	mu   sync.Mutex
	keys []string
	// descriptions are the contents of the keys that can be read.
	descriptions map[string]snapshotfile.Metadata
}

type page struct {
	XMLName               xml.Name `xml:"ListBucketResult"`
	IsTruncated           bool
	NextContinuationToken string
	Contents              []struct {
		Key          string
		LastModified string
		Size         int
	}
}

// maxKeys is the page size of S3.
const maxKeys = 1000

func (s *objectStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Method == http.MethodDelete {
		s.keys = slices.DeleteFunc(s.keys, func(k string) bool { return r.URL.Path == "/backups/"+k })
		w.WriteHeader(http.StatusNoContent)
		return
	}
	if !r.URL.Query().Has("list-type") {
		m, found := s.descriptions[strings.TrimPrefix(r.URL.Path, "/backups/")]
		if !found {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		w.Header().Set("Last-Modified", noon.Format(http.TimeFormat))
		_ = json.NewEncoder(w).Encode(m) // the client retries
		return
	}
	var p page
	after, _ := strconv.Atoi(r.URL.Query().Get("continuation-token")) // empty for the first page
	for i, key := range s.keys {
		switch {
		case i < after || !strings.HasPrefix(key, r.URL.Query().Get("prefix")):
		case len(p.Contents) == maxKeys:
			p.IsTruncated, p.NextContinuationToken = true, strconv.Itoa(i)
			_ = xml.NewEncoder(w).Encode(p) // the client retries
			return
		default:
			p.Contents = append(p.Contents, struct {
				Key          string
				LastModified string
				Size         int
			}{key, "2025-11-24T12:00:00.000Z", 7})
		}
	}
	_ = xml.NewEncoder(w).Encode(p)
}

// Prune must only delete the oldest scheduled copies of this server, and their descriptions, in an
// object store with thousands of copies of other servers and clusters.
func TestPruneDeletesOnlyOwnScheduledCopies(t *testing.T) {
	t.Parallel()
	s := &objectStore{descriptions: map[string]snapshotfile.Metadata{}}
	newest := snapshotfile.Metadata{Cluster: "a", Node: "one", Reason: Scheduled}
	names := func(folder, prefix string, n int) (list []string) {
		for i := range n {
			list = append(list, fmt.Sprintf("%s%s-20251124t%06dz%s", folder, prefix, i, Compressed))
		}
		return list
	}
	own, others := names("clusters/a/", "kelp-one", 5000), slices.Concat(
		names("clusters/a/", "kelp-one-two", 2500), names("clusters/a/", "on-demand-one", 100),
		names("clusters/ab/", "kelp-one", 2500), names("", "kelp-one", 10),
	)
	for _, name := range slices.Concat(own, others) {
		s.keys = append(s.keys, name, name+descriptionSuffix)
		s.descriptions[name+descriptionSuffix] = newest
	}
	slices.Sort(s.keys)
	store := httptest.NewServer(s)
	defer store.Close()
	cfg := config.Default().S3
	cfg.Endpoint, cfg.Bucket, cfg.Folder, cfg.CredentialsFile = store.URL, "backups", "clusters/a", keysFile(t)
	b, err := OpenBucket(t.Context(), cfg, func() (kubernetes.Interface, error) { return noAPI() })
	if err != nil {
		t.Fatal(err)
	}
	if list, err := b.List(t.Context()); err != nil || len(list) != 7600 {
		t.Fatalf("listed %d copies, %v", len(list), err)
	}
	surplus, err := b.surplus(t.Context(), "kelp-one-", serverOne, "a", retention{Keep: 4990})
	if err := errors.Join(err, b.delete(t.Context(), surplus)); err != nil {
		t.Fatal(err)
	}
	existing := map[string]bool{}
	for _, key := range s.keys {
		existing[key] = true
	}
	for i, name := range slices.Concat(own, others) {
		for _, key := range []string{name, name + descriptionSuffix} {
			if exists := existing[key]; exists != (i >= 10) {
				t.Errorf("%s exists: %t", key, exists)
			}
		}
	}
}

func TestPruneKeepsCopiesOfOtherClustersWithTheSameNames(t *testing.T) {
	t.Parallel()
	newest := snapshotfile.Metadata{Cluster: "a", Node: "one", Reason: Scheduled, Epoch: fencing.Epoch{ID: "restored", At: noon}}
	s := &objectStore{descriptions: map[string]snapshotfile.Metadata{}}
	var want []string
	for i, c := range []struct { // the oldest first
		change func(*snapshotfile.Metadata) // nil for a copy without a description
		stays  bool
	}{
		{nil, true},
		{func(m *snapshotfile.Metadata) { m.Cluster = "lost" }, true},
		{func(m *snapshotfile.Metadata) { m.Pinned = true }, true},
		{func(m *snapshotfile.Metadata) { m.Epoch, m.Created = fencing.Epoch{}, noon.Add(-time.Hour) }, true}, // the original, on another machine
		{func(m *snapshotfile.Metadata) { m.Epoch, m.Created = fencing.Epoch{}, noon.Add(time.Hour) }, true},  // the original still runs
		{func(*snapshotfile.Metadata) {}, false},
		{func(*snapshotfile.Metadata) {}, true},
		{func(m *snapshotfile.Metadata) { m.Cluster = "b" }, true},
	} {
		name, m := fmt.Sprint("kelp-one-", i, Compressed), newest
		s.keys = append(s.keys, name)
		if c.change != nil {
			c.change(&m)
			s.descriptions[name+descriptionSuffix] = m
		}
		if c.stays {
			want = append(want, name)
		}
	}
	cfg, _ := storeWith(t, s.ServeHTTP)
	b, err := OpenBucket(t.Context(), cfg.S3, noAPI)
	if err != nil {
		t.Fatal(err)
	}
	o := serverOne
	o.epoch = newest.Epoch
	surplus, err := b.surplus(t.Context(), "kelp-one-", o, "a", retention{Keep: 1})
	if err := errors.Join(err, b.delete(t.Context(), surplus)); err != nil || !slices.Equal(s.keys, want) {
		t.Errorf("got %v, and the copies %q, want %q", err, s.keys, want)
	}
}

func keysFile(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "s3")
	if err := os.WriteFile(file, []byte("[default]\naws_access_key_id = a\naws_secret_access_key = b\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

package store

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// requests records the requests to an object store.
type requests struct {
	mu  sync.Mutex
	all []string
}

func (q *requests) count(request string) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(q.all), func(r string) bool { return r != request }))
}

// storeWith returns the configuration of server one with an object store.
func storeWith(t *testing.T, handle http.HandlerFunc) (config.Config, *requests) {
	t.Helper()
	q := &requests{}
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // the client may give up
		q.mu.Lock()
		q.all = append(q.all, r.Method+" "+ObjectName(path.Base(r.URL.Path)))
		q.mu.Unlock()
		handle(w, r)
	}))
	t.Cleanup(store.Close)
	cfg := config.Default()
	cfg.Node.Name, cfg.S3.Endpoint, cfg.S3.Bucket, cfg.S3.CredentialsFile = "one", store.URL, "backups", keysFile(t)
	return cfg, q
}

// The keys may only write, and the store rejects the snapshot in the middle.
func TestRejectedSnapshotBlocksNoOther(t *testing.T) {
	t.Parallel()
	cfg, q := storeWith(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut || strings.HasSuffix(r.URL.Path, "kelp-one-2"+Compressed) {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	cfg.S3.Retain = 1
	now := noon
	u := &Uploader{Dir: Dir(t.TempDir()), Kube: noAPI, Now: func() time.Time { return now }}
	cfg.DataDir = newServer(t).DataDir
	hash, err := pki.ClusterHash(cfg.Paths())
	if err != nil {
		t.Fatal(err)
	}
	for i := 1; i <= 3; i++ {
		e := entry(fmt.Sprint("kelp-one-", i), Scheduled, "one", time.Duration(-i)*time.Hour)
		e.CAHash = hash
		drop(t, u.Dir, e)
	}
	const interval = 15 * time.Second
	for range time.Hour / interval {
		now = now.Add(interval)
		_, err = u.Step(t.Context(), OwnerOf(cfg))
	}
	if err == nil || !strings.Contains(err.Error(), "kelp-one-2") {
		t.Errorf("the error is %v", err)
	}
	if oldest, rejected, newest := q.count("PUT kelp-one-1"), q.count("PUT kelp-one-2"), q.count("PUT kelp-one-3"); oldest != 1 || newest != 1 || rejected < 2 || rejected > 12 {
		t.Errorf("in an hour, the snapshots were sent %d, %d and %d times", oldest, rejected, newest)
	}
	if err := u.Dir.Delete("kelp-one-2" + Compressed); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := u.Step(t.Context(), OwnerOf(cfg)); err == nil || !strings.Contains(err.Error(), "set s3.retain to 0") {
			t.Errorf("after old copies could not be deleted, the error is %v", err)
		}
	}
	cfg.S3.Retain = 0
	if _, err := u.Step(t.Context(), OwnerOf(cfg)); err != nil {
		t.Errorf("without retention: %v", err)
	}
}

func TestInterruptedUploadLeavesNoParts(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	cfg, q := storeWith(t, func(w http.ResponseWriter, r *http.Request) {
		switch query := r.URL.Query(); {
		case r.Method == http.MethodPost:
			fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>7</UploadId></InitiateMultipartUploadResult>")
		case query.Has("partNumber"):
			interrupt()
			<-r.Context().Done()
		case r.Method == http.MethodDelete:
			w.WriteHeader(http.StatusNoContent)
		}
	})
	b, err := OpenBucket(t.Context(), cfg.S3, noAPI)
	if err != nil {
		t.Fatal(err)
	}
	if err := b.put(ctx, "large"+Compressed, bytes.NewReader(make([]byte, partSize+1)), partSize+1); err == nil || q.count("DELETE large") != 1 {
		t.Errorf("got %v after the requests %q", err, q.all)
	}
}

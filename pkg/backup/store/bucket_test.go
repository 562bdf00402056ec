package store

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

// lockedStore is an S3 server that requires checksums, like one with Object Lock.
type lockedStore struct {
	mu      sync.Mutex
	content map[string][]byte
	written map[string]time.Time
	puts    int
	reads   int  // of snapshots and blobs
	cut     bool // downloads of these break off
}

func (s *lockedStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := strings.TrimPrefix(r.URL.Path, "/backups/")
	switch content, found := s.content[key]; {
	case r.Method == http.MethodPut:
		body, _ := io.ReadAll(r.Body)
		if sum := md5.Sum(body); r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:]) {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		s.puts++
		s.content[key], s.written[key] = body, noon.Add(time.Duration(s.puts)*time.Second)
	case r.Method == http.MethodDelete:
		delete(s.content, key)
		w.WriteHeader(http.StatusNoContent)
	case r.URL.Query().Has("list-type"):
		fmt.Fprint(w, "<ListBucketResult>")
		for key, content := range s.content {
			if strings.HasPrefix(key, r.URL.Query().Get("prefix")) {
				fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size><LastModified>%s</LastModified></Contents>", key, len(content), s.written[key].Format(time.RFC3339))
			}
		}
		fmt.Fprint(w, "</ListBucketResult>")
	case !found:
		w.WriteHeader(http.StatusNotFound)
	default:
		w.Header().Set("Last-Modified", noon.Format(http.TimeFormat))
		w.Header().Set("Content-Length", fmt.Sprint(len(content)))
		if !strings.HasSuffix(key, descriptionSuffix) {
			if s.reads++; s.cut {
				content = content[:len(content)/2]
			}
		}
		_, _ = w.Write(content)
	}
}

// backedUp is a server with a datastore and a bucket.
type backedUp struct {
	*testing.T
	lockedStore
	cfg      config.Config
	client   *clientv3.Client
	uploader *Uploader
	now      time.Time
}

func newBackedUp(t *testing.T) *backedUp {
	s := &backedUp{T: t, cfg: newServer(t), client: kinetest.Start(t)(), now: noon}
	s.content, s.written = map[string][]byte{}, map[string]time.Time{}
	web := httptest.NewTLSServer(s)
	t.Cleanup(web.Close)
	s.cfg.S3.Endpoint, s.cfg.S3.SkipTLSVerify, s.cfg.S3.Bucket, s.cfg.S3.CredentialsFile = web.URL, true, "backups", keysFile(t)
	s.restart()
	return s
}

func (s *backedUp) restart() {
	s.uploader = &Uploader{Dir: OwnerOf(s.cfg).Dir, Kube: noAPI, Now: func() time.Time { return s.now }}
	s.uploader.Servers = func(context.Context) ([]string, error) { return []string{"one"}, nil }
}

func (s *backedUp) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *backedUp) blobFile(content string) string {
	return filepath.Join(s.cfg.Paths().ImageStore, "blobs/sha256", digest.FromString(content).Encoded())
}

// importImage replaces the only image by one with this layer.
func (s *backedUp) importImage(layer string) {
	blob := func(content string) ocispec.Descriptor {
		s.must(errors.Join(os.MkdirAll(filepath.Dir(s.blobFile("")), 0o700), os.WriteFile(s.blobFile(content), []byte(content), 0o600)))
		return ocispec.Descriptor{Digest: digest.FromString(content), Size: int64(len(content))}
	}
	text, _ := json.Marshal(ocispec.Manifest{Config: blob("{}"), Layers: []ocispec.Descriptor{blob(layer)}})
	m := blob(string(text))
	image := imported.Image{Name: "example.com/shop:1", Manifests: []imported.Manifest{{Digest: m.Digest, Size: m.Size, Platform: "linux/amd64"}}}
	documents := state.New(state.Options{Connect: func() (*clientv3.Client, error) { return s.client, nil }})
	s.must(state.Put(s.Context(), documents, "images", imagestore.Catalog{Images: []imported.Image{image}}))
}

func (s *backedUp) save() Entry {
	s.now = s.now.Add(time.Hour)
	seal, hash, err := backup.NewSeal(s.cfg.Paths())
	s.must(err)
	m := snapshotfile.Metadata{Cluster: "a", CAHash: hash, Node: "one", Reason: Scheduled, Created: s.now, Settings: map[string][]string{"a": {"10.50.0.0"}}}
	files := func(func(snapshotfile.File) error) ([]string, error) { return []string{"server two"}, nil }
	e, err := s.uploader.Dir.Add(s.Context(), fmt.Sprint("kelp-one-", s.now.Unix(), Extension), seal.Passphrase, func(f *os.File) error {
		_, err := snapshotfile.Write(s.Context(), f, records.Source{Client: s.client}, snapshotfile.Options{Metadata: m, Seal: seal, Files: files})
		return err
	})
	s.must(err)
	return e
}

// after lets time pass, and the server do what is due.
func (s *backedUp) after(d time.Duration) (f Findings) {
	s.Helper()
	s.now = s.now.Add(d)
	for range 20 {
		_, err := s.uploader.Step(s.Context(), OwnerOf(s.cfg))
		s.must(err)
		_, f = s.uploader.Check(s.Context(), OwnerOf(s.cfg))
	}
	return f
}

func (s *backedUp) hasLayer(layer string) bool {
	blob, err := s.uploader.bucket.Images(s.cfg.Paths())(s.Context(), digest.FromString(layer))
	if err != nil {
		return false
	}
	defer blob.Close()
	content, err := io.ReadAll(blob)
	return err == nil && string(content) == layer
}

// locked runs a function that uses the fields of the store.
func (s *lockedStore) locked(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

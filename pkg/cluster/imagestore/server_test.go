package imagestore

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

func TestServersFollowImportsAndDeletions(t *testing.T) {
	t.Parallel()
	s := startServers(t, 3)
	s[2].stop()
	if result := s[0].mustImport(t, "shop:1", "base", "old"); result.Copies != 2 || result.Servers != 3 {
		t.Errorf("%d of %d servers have the image", result.Copies, result.Servers)
	}
	if !atomicfile.Exists(blobFile(s[1].blobs.dir, digest.FromString("old"))) {
		t.Error("the import returned before a majority had the image")
	}
	if list := must(s[0].admin().List(t.Context())); len(list) != 1 || !slices.Equal(list[0].Servers, []string{"s0", "s1"}) || !list[0].Missing[0].Unreachable {
		t.Errorf("the list is %+v", list)
	}
	s[0].stop()
	s[2].start(t)
	s[2].awaitLayers(t, 1, "base", "old")
	s[1].mustImport(t, "db:1", "base", "db")
	s[2].mustImport(t, "shop:1", "base", "new")
	s[0].start(t)
	for _, server := range s {
		server.awaitLayers(t, 2, "base", "new", "db")
	}
	if _, err := Delete(t.Context(), s[0].documents, []string{"db:1", "shop:2"}); err == nil || !strings.Contains(err.Error(), "shop:2 is not imported") {
		t.Errorf("deleting an unknown image: %v", err)
	}
	must(Delete(t.Context(), s[0].documents, []string{"shop:1"}))
	for _, server := range s {
		server.awaitLayers(t, 1, "base", "db")
	}
}

func TestFailedImportsLeaveNothing(t *testing.T) {
	t.Parallel()
	s := startServers(t, 3)
	before := s[0].mustImport(t, "shop:1", "old").Images[0].Pinned()
	s[2].awaitLayers(t, 1, "old")
	good := simple("shop:1", "new")
	for _, c := range []struct {
		want    string
		archive []byte
		prepare func()
	}{
		{"truncated", good[:len(good)-1024-500], func() {}},
		{"not enough disk space", good, func() { s[0].full.Store(true) }},
		{"2 of 3 servers must store the image: server s1: not enough disk space", good, func() { s[1].full.Store(true); s[2].full.Store(true) }},
		{"server s1: stopped; server s2: stopped", good, func() { s[1].status.Store(503); s[2].status.Store(503) }},
	} {
		c.prepare()
		if _, err := s[0].tryImport(t, c.archive); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
		for _, server := range s {
			server.full.Store(false)
			server.status.Store(0)
			server.awaitLayers(t, 1, "old")
		}
		if now := must(s[1].catalog(t.Context())).Images[0].Pinned(); now != before {
			t.Errorf("after %q, the name refers to %s", c.want, now)
		}
	}
}

func TestInterruptedImportLeavesNothing(t *testing.T) {
	t.Parallel()
	s := startServers(t, 1)[0]
	archive, sender := io.Pipe()
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	ended := make(chan error, 1)
	go func() {
		_, err := s.admin().Import(ctx, s.documents, archive, ImportOptions{})
		archive.CloseWithError(err)
		ended <- err
	}()
	if _, err := sender.Write(files{"layer": strings.Repeat("x", 1<<21)}.tar()[:1<<20]); err != nil {
		t.Fatal(err)
	}
	kill() // the command still waits for its input, so only the server can clean up
	s.awaitLayers(t, 0)
	must(0, sender.Close())
	if err := <-ended; err == nil {
		t.Error("the import succeeded")
	}
}

func TestDamagedBlobIsReplacedAndNeverServed(t *testing.T) {
	t.Parallel()
	s := startServers(t, 2)
	s[0].mustImport(t, "shop:1", "content")
	layer := ocispec.Descriptor{Digest: digest.FromString("content")}
	damage := func(s *testServer) {
		file := blobFile(s.blobs.dir, layer.Digest)
		must(0, atomicfile.Write(file, []byte("CONTENT"), 0o400))
		must(0, os.Chtimes(file, time.Time{}, time.Unix(1, 0))) // the clock of files is coarse
	}
	node := NewSource(s[0].cfg.Paths())
	damage(s[0])
	blob := must(node.Fetch(t.Context(), layer))
	defer blob.Close()
	if got := must(io.ReadAll(blob)); string(got) != "content" {
		t.Errorf("the node got %q", got)
	}
	s[0].awaitLayers(t, 1, "content")

	damage(s[0])
	damage(s[1])
	if _, err := node.Fetch(t.Context(), layer); err == nil || !strings.Contains(err.Error(), "is missing") {
		t.Errorf("without a good copy: %v", err)
	}
	if list := must(s[0].admin().List(t.Context())); len(list[0].Servers) > 0 {
		t.Errorf("the list is %+v", list)
	}
	s[1].mustImport(t, "shop:1", "content")
	s[0].awaitLayers(t, 1, "content")
}

func TestNodesCanOnlyRead(t *testing.T) {
	t.Parallel()
	s := startServers(t, 1)[0]
	node := NewSource(s.cfg.Paths()).client
	for _, path := range []string{stagingPath, copyPath} {
		if _, err := node.do(t.Context(), target{}, http.MethodPost, path, copyRequest{}); err == nil || !strings.Contains(err.Error(), "only servers") {
			t.Errorf("%s: %v", path, err)
		}
	}
	if _, err := node.do(t.Context(), target{}, http.MethodGet, blobsPath+"sha256:..%2F"+recordFile, nil); err == nil || !strings.Contains(err.Error(), "invalid") {
		t.Errorf("a path in place of a digest: %v", err)
	}
	if _, used, _ := s.used.Peek(); used || atomicfile.Exists(s.blobs.dir) {
		t.Error("the store is in use before the first import")
	}
}

func TestNodeKnowsNamesWithoutServers(t *testing.T) {
	t.Parallel()
	s := startServers(t, 1)[0]
	node := NewSource(s.cfg.Paths())
	if m := node.Find(t.Context(), "shop:1"); m != nil || atomicfile.Exists(s.cfg.Paths().ImageNames) {
		t.Errorf("before the import: %+v", m)
	}
	for _, layer := range []string{"old", "new"} {
		want := s.mustImport(t, "shop:1", layer).Images[0].Pinned()
		for range 2 { // the second response has no body
			if m := node.Peek(t.Context(), "shop:1"); m == nil || m.Offline || m.Pinned() != want {
				t.Errorf("after the import: %+v, want %s", m, want)
			}
		}
	}
	for _, status := range []int32{http.StatusServiceUnavailable, http.StatusNotFound} {
		s.status.Store(status)
		node = NewSource(s.cfg.Paths()) // after a restart
		node.grace = 0
		for _, find := range []func(context.Context, string) *imported.Match{node.Find, node.Peek} {
			if m := find(t.Context(), "shop:1"); m == nil || !m.Offline || find(t.Context(), "nginx") != nil {
				t.Errorf("with status %d: %+v", status, m)
			}
		}
	}
	s.status.Store(0)
	must(Delete(t.Context(), s.documents, []string{"shop:1"}))
	if m := node.Find(t.Context(), "shop:1"); m != nil {
		t.Errorf("after the deletion: %+v", m)
	}
}

func TestRestoreOfTheWrongSnapshotLosesNoImage(t *testing.T) {
	t.Parallel()
	s := startServers(t, 1)[0]
	awaitRecord := func(changes int64) {
		eventually(t, func() error {
			var r record
			if found, _ := atomicfile.ReadJSON(s.blobs.dir+"/"+recordFile, &r); !found || r.Changes != changes {
				return errors.New("the server has not seen the catalog")
			}
			return nil
		})
	}
	restore := func(to Catalog) {
		s.stop()
		must(0, state.Update(t.Context(), s.documents, document, func(c *Catalog) error { *c = to; return nil }))
		s.start(t)
		awaitRecord(to.Changes)
	}
	s.mustImport(t, "shop:1", "content")
	awaitRecord(1)
	right := must(s.catalog(t.Context()))
	restore(Catalog{})
	s.awaitLayers(t, 1, "content")
	restore(right)
	if list := must(s.admin().List(t.Context())); len(list[0].Servers) != 1 {
		t.Errorf("the list is %+v", list)
	}
	restore(Catalog{})
	s.stop()
	s.now = func() time.Time { return time.Now().Add(keepAfterRestore) }
	s.start(t)
	s.awaitLayers(t, 0)
}

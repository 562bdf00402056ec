package imagestore

import (
	"archive/tar"
	"io"
	"runtime"
	"sync"
	"testing"

	"github.com/containerd/platforms"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// writeLarge writes an archive with a layer of this many megabytes, without having it in memory.
func writeLarge(to io.Writer, megabytes int) {
	w, sum, chunk := tar.NewWriter(to), digest.SHA256.Digester(), make([]byte, 1<<20)
	// The reader reports an incomplete archive.
	_ = w.WriteHeader(&tar.Header{Name: "layer.tar", Size: int64(megabytes * len(chunk))})
	for range megabytes {
		_, _ = io.MultiWriter(w, sum.Hash()).Write(chunk)
	}
	config := ocispec.Image{Platform: platforms.MustParse("linux/amd64"), RootFS: ocispec.RootFS{DiffIDs: []digest.Digest{sum.Digest()}}}
	manifest := []tarball.Descriptor{{Config: "config", RepoTags: []string{"large:1"}, Layers: []string{"layer.tar"}}}
	_, _ = to.Write(files{"config": jsonOf(config), "manifest.json": jsonOf(manifest)}.tar())
}

// It is not parallel, because it measures the heap of the process.
func TestLayersAreNotHeldInMemory(t *testing.T) {
	const megabytes = 128
	s := startServers(t, 2)
	archive, sender := io.Pipe()
	var writing sync.WaitGroup
	defer writing.Wait()
	defer archive.Close()
	writing.Go(func() {
		writeLarge(sender, megabytes)
		_ = sender.Close() // never fails
	})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, err := s[0].admin().Import(t.Context(), s[0].documents, archive, ImportOptions{}); err != nil {
		t.Fatal(err)
	}
	// HeapSys is the largest size that the heap has had.
	if runtime.ReadMemStats(&after); after.HeapSys > before.HeapSys+megabytes<<20/2 {
		t.Errorf("the heap grew from %d to %d bytes", before.HeapSys, after.HeapSys)
	}
}

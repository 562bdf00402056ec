package imagestore

import (
	"errors"
	"io/fs"
	"os"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

func TestLayersStayWhileManifestIsMissing(t *testing.T) {
	t.Parallel()
	s := startServers(t, 1)[0]
	image := s.mustImport(t, "shop:1", "content").Images[0]
	s.stop()
	manifest, away := blobFile(s.blobs.dir, image.Target().Digest), t.TempDir()+"/manifest"
	s.importing.Lock() // waits for the end of the import's request
	must(0, os.Rename(manifest, away))
	must(0, os.WriteFile(blobFile(s.blobs.dir, digest.FromString("unused")), []byte("unused"), 0o600))
	s.importing.Unlock()
	must(s.collectGarbage(t.Context()))
	if !atomicfile.Exists(blobFile(s.blobs.dir, digest.FromString("content"))) {
		t.Fatal("the layer was deleted before its manifest arrived")
	}
	must(0, os.Rename(away, manifest))
	s.start(t)
	s.changed.Send()
	s.awaitLayers(t, 1, "content")
}

func TestFullServerDeletesOldLayersToMakeRoom(t *testing.T) {
	t.Parallel()
	s := startServers(t, 3)
	s[0].mustImport(t, "shop:1", "old")
	s[2].awaitLayers(t, 1, "old")
	s[2].stop()
	s[0].mustImport(t, "shop:1", "new")
	s[2].full.Store(true)
	s[2].start(t)
	eventually(t, func() error {
		if atomicfile.Exists(blobFile(s[2].blobs.dir, digest.FromString("old"))) {
			return errors.New("the old layer is still there")
		}
		return nil
	})
}

func TestBlobIsDeletedOnlyIfItIsKnownToBeDamaged(t *testing.T) {
	t.Parallel()
	s := startServers(t, 1)[0]
	s.mustImport(t, "shop:1", "content")
	s.stop()
	layer := ocispec.Descriptor{Digest: digest.FromString("content"), Size: 7}
	path := blobFile(s.blobs.dir, layer.Digest)

	// The first page of a process is not mapped, so reads fail with EIO.
	failing := os.NewFile(uintptr(must(unix.Open("/proc/self/mem", unix.O_RDONLY|unix.O_CLOEXEC, 0))), path)
	defer failing.Close()
	if err := s.blobs.verify(t.Context(), failing, must(os.Stat(path)), layer.Digest); !errors.Is(err, fs.ErrNotExist) || s.blobs.has(layer) {
		t.Errorf("an unreadable blob does not count as missing: %v", err)
	}
	if file, err := s.blobs.read(t.Context(), layer.Digest); err != nil || file.Close() != nil || !s.blobs.has(layer) {
		t.Errorf("the blob is not back when the disk works again: %v", err)
	}

	must(0, atomicfile.Remove(path))
	copying := must(os.Create(path))
	defer copying.Close()
	must(copying.WriteString("con"))
	if _, err := s.blobs.read(t.Context(), layer.Digest); !errors.Is(err, fs.ErrNotExist) || !atomicfile.Exists(path) {
		t.Errorf("a blob that is being copied back was served or deleted: %v", err)
	}
}

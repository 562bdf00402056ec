package imagestore

import (
	"os"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestDeletedImageComesBackFromABackup(t *testing.T) {
	t.Parallel()
	s := startServers(t, 1)[0]
	image := s.mustImport(t, "shop:1", "layer").Images[0]
	copied := config.Paths{ImageStore: t.TempDir()}
	must(0, os.CopyFS(copied.ImageStore+"/blobs", os.DirFS(s.blobs.dir+"/blobs")))
	must(Delete(t.Context(), s.documents, []string{image.Name}))
	s.awaitLayers(t, 0)
	s.stop()
	s.Backup = Stored(copied)
	s.start(t)
	if added, err := Restore(t.Context(), s.documents, image, Stored(s.cfg.Paths())); added || err == nil {
		t.Fatal("a name without blobs was restored")
	}
	for _, want := range []bool{true, false} {
		if added, err := Restore(t.Context(), s.documents, image, s.Backup); added != want || err != nil {
			t.Fatalf("added: %t, %v", added, err)
		}
	}
	s.awaitLayers(t, 1, "layer")
}

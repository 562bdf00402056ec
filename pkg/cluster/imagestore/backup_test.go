package imagestore

import (
	"os"
	"testing"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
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
	must(0, state.Put(t.Context(), s.documents, document, Catalog{Images: []imported.Image{image}})) // as a restore does
	s.awaitLayers(t, 1, "layer")
}

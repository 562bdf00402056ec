package leader

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// newWorldWithDeadSaver has lost the node of a volume, and the server that has saved the backup of that volume.
// The remaining server sees the same directory.
func newWorldWithDeadSaver(t *testing.T) *world {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "precious")
	w.backUp("first", 1)
	w.settle()
	must(t, w.Repositories.Change(t.Context(), w.onlyRepository(), func(r *repository.Record) { r.Location.Server = "removed" }))
	w.evict("agent")
	return w
}

func TestBackupsInSharedDirectoryOutliveTheirServer(t *testing.T) {
	w := newWorldWithDeadSaver(t)
	results, err := w.RestoreLost(t.Context(), planning.RescueRequest{}, nil)
	must(t, err)
	must(t, results[0].Err)
	w.expect("data", "server", "precious")
}

func TestServerThatLacksABackupDoesNotTakeOverItsRepository(t *testing.T) {
	w := newWorldWithDeadSaver(t)
	files, err := filepath.Glob(filepath.Join(w.onlyRepository().Path(), "snapshots", "*"))
	if err != nil || len(files) != 1 {
		t.Fatalf("the repository has the backups %q: %v", files, err)
	}
	must(t, os.Remove(files[0]))
	results, err := w.RestoreLost(t.Context(), planning.RescueRequest{}, nil)
	must(t, err)
	expectError(t, results[0].Err, "on server removed")
	if server := w.onlyRepository().Location.Server; server != "removed" {
		t.Errorf("the repository belongs to %s", server)
	}
}

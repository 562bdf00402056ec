package leader

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// withTwoPlaces backs up shop/data with the content "older" to a former directory, and then with "newer".
func withTwoPlaces(t *testing.T) *world {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "older")
	_, err := w.Backup(t.Context(), operation.BackupRequest{Name: "first", To: repository.Location{Server: "server", Path: t.TempDir()}}, nil)
	must(t, err)
	w.write(dir, "newer")
	w.backUp("second", 1)
	return w
}

func TestBackupsOnLateDiskAreFoundAgain(t *testing.T) {
	w := withTwoPlaces(t)
	away := w.dir.Path + "-unmounted"
	mountLate := func() {
		must(t, os.Rename(w.dir.Path, away))
		_, err := w.Verify(t.Context(), []string{"second"}, false, nil)
		must(t, err, w.upkeep().findMissing(t.Context()))
		list, err := w.List(t.Context(), config.Snapshots{})
		must(t, err, os.Rename(away, w.dir.Path))
		if said := list[0].Unprotected; !strings.Contains(said, "missing") || strings.Contains(said, "damaged") {
			t.Errorf("without the disk, the list says %q", said)
		}
	}
	mountLate()
	must(t, w.upkeep().findMissing(t.Context()))
	w.expectProblems()

	mountLate()
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err)
	w.expect("data", "agent", "newer")
}

func TestRestoreChecksDamageBeforeItTakesOlderBackup(t *testing.T) {
	w := withTwoPlaces(t)
	packs, err := filepath.Glob(w.dir.Path + "/volumes/*/data/*/*")
	aside := w.dir.Path + "/pack"
	must(t, err, os.Rename(packs[0], aside))
	_, err = w.Verify(t.Context(), []string{"second"}, false, nil)
	must(t, err, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err)
	w.expect("data", "agent", "older")

	must(t, os.Rename(aside, packs[0]), w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err)
	w.expect("data", "agent", "newer")
}

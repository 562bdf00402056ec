package leader

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

const mb = 1 << 20

// stored returns the size of the repositories.
func (w *world) stored() (size int64) {
	must(w.t, filepath.Walk(w.dir.Path, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			size += info.Size()
		}
		return err
	}))
	return size
}

func expectAbout(t *testing.T, what string, got, want int64) {
	t.Helper()
	if got < want*9/10-mb/4 || got > want*12/10+mb/4 {
		t.Errorf("%s is %d bytes, want about %d", what, got, want)
	}
}

func TestEstimatesMatchWhatBackupsTakeAndPrunesFree(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	photos, logs := w.provision("photos", "agent", ""), w.provision("logs", "agent", "")
	writeRandom(photos+"/kept", 4*mb)
	writeRandom(photos+"/replaced", 4*mb)
	must(t, os.WriteFile(logs+"/log", bytes.Repeat([]byte("the same line\n"), mb), 0o600))
	estimate := func(room int64, expendable ...string) volumes.Estimated {
		found, err := w.Estimate(t.Context(), volumes.EstimateRequest{To: w.dir, Claims: []string{"shop/logs", "shop/photos"}, Room: room, Expendable: expendable}, nil)
		must(t, err)
		if len(found.Needs) != 2 || found.Needs[0].Claim != "shop/photos" {
			t.Fatalf("the smaller volume is not the first in %+v", found.Needs)
		}
		return found
	}
	expectAbout(t, "the need with much room", estimate(100*mb).Total(), 22*mb)
	first := estimate(mb).Total()
	w.backUp("first", 2)
	before := w.stored()
	expectAbout(t, "the first estimate", first, before)

	writeRandom(photos+"/replaced", 4*mb)
	second := estimate(mb, "first")
	if second.Freeable != 0 || w.stored() != before {
		t.Errorf("the only backup frees %d bytes, and the estimate has written %d", second.Freeable, w.stored()-before)
	}
	w.backUp("second", 2)
	expectAbout(t, "the second estimate", second.Total(), w.stored()-before)

	freeable := estimate(-mb, "first").Freeable
	before = w.stored()
	must(t, w.Forget(t.Context(), "first"), w.Prune(t.Context()))
	if freed := before - w.stored(); freeable > freed || freeable < 3*mb {
		t.Errorf("the estimate was %d bytes, and the prune has freed %d", freeable, freed)
	}
}

func TestLastBackupOnOtherServerStaysWhileTheVolumeDoesNotFitThere(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "first")
	w.backUp("first", 1)
	w.write(dir, "second")
	other := repository.Location{Server: w.dir.Server, Path: t.TempDir()}
	_, err := w.Backup(t.Context(), operation.BackupRequest{Name: "second", To: other, Original: "asked-for"}, nil)
	must(t, err)
	set, err := w.Backup(t.Context(), operation.BackupRequest{Name: "third", To: w.dir, Refused: []volumes.Refusal{{Claim: "shop/data", Reason: "too large"}}}, nil)
	if err != nil || set.Volumes != 0 || len(set.Lacking) != 1 || !set.Lacking[0].NoRoom {
		t.Fatalf("the set is %+v, %v", set, err)
	}
	must(t, w.Forget(t.Context(), "first"), w.Prune(t.Context()))
	for _, step := range []struct{ snapshot, content string }{{"first", "first"}, {"asked", "second"}} {
		must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data", Snapshot: step.snapshot}, nil).Err)
		w.expect("data", "agent", step.content)
	}
}

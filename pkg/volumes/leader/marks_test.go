package leader

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/catalog"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// restoreTwice backs up a claim in the snapshot "set", restores that twice, and calls between after
// the first time.
func restoreTwice(t *testing.T, between func(w *world, dir string)) *world {
	w := newWorld(t)
	ctx := t.Context()
	stop := w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "precious")
	w.backUp("set", 1)
	stop()
	restoreSnapshot := w.snapshot()
	file := filepath.Join(w.onlyRepository().Path(), catalog.File)
	original, err := os.ReadFile(file)
	must(t, err)

	u := w.upkeep()
	u.epoch = fencing.Epoch{ID: "first"}
	stop = w.lead(u.epoch)
	between(w, dir)
	stop()
	must(t, u.updateCatalogs(ctx))
	if now, err := os.ReadFile(file); err != nil || !bytes.Equal(now, original) {
		t.Fatalf("the restored cluster has changed the catalog of the original: %v", err)
	}

	restoreSnapshot()
	must(t, w.recovery(volumes.Recovery{Epoch: "second", Snapshot: "set"}).run(ctx))
	w.lead(fencing.Epoch{ID: "second"})
	w.settle()
	return w
}

// expireSet makes a further backup, and lets the snapshot "set" expire.
func (w *world) expireSet() {
	w.backUp("next", 1)
	must(w.t, state.Delete(w.t.Context(), w.Documents, volumes.SetsDir+"/set"))
	must(w.t, w.Operations.Submit(w.t.Context(), operation.New(operation.Prune)))
	w.settle()
}

func TestUndatedBackupOutlastsSecondRestore(t *testing.T) {
	w := restoreTwice(t, func(w *world, dir string) {
		w.write(dir, "outdated")
		r := w.onlyRepository()
		must(t, w.Repositories.MarkUndated(t.Context(), repository.Stored{Backup: r.Backups[0], Repository: r}))
	})
	w.expireSet()
	expectText(t, w.warningOfBackup(), "if a clock was wrong")
	must(t, w.Restore(t.Context(), volumes.RestoreRequest{Claim: "shop/data", Snapshot: "set"}, nil).Err)
	w.expect("data", "agent", "precious")
}

func TestLastFullBackupOutlastsSecondRestore(t *testing.T) {
	w := restoreTwice(t, func(w *world, dir string) {
		w.write(dir, "")
		w.backUp("wiped", 1)
	})
	w.expireSet()
	w.expectProblems("warning volume-shrank")
	must(t, w.Restore(t.Context(), volumes.RestoreRequest{Claim: "shop/data", Snapshot: "set"}, nil).Err)
	w.expect("data", "agent", "precious")
}

func TestRestoreReportsNoLossThatHasEnded(t *testing.T) {
	w := restoreTwice(t, func(w *world, dir string) {
		r := w.onlyRepository()
		must(t, w.Repositories.MarkLoss(t.Context(), repository.Stored{Backup: r.Backups[0], Repository: r}, true))
		must(t, w.catalogs.SyncMarks(t.Context(), r.Location, r.Name, true))
		w.backUp("back", 1)
	})
	w.expectProblems()
}

func TestMarksOutlastDiskThatIsMountedLate(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	stop := w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "precious")
	w.backUp("set", 1)
	w.write(dir, "outdated")
	w.backUp("next", 1)
	stop()
	restoreSnapshot := w.snapshot()
	withoutDisk := func(do func()) {
		must(t, os.Rename(w.dir.Path, w.dir.Path+"-away"))
		do()
		must(t, os.Rename(w.dir.Path+"-away", w.dir.Path))
	}

	r := w.onlyRepository()
	must(t, w.Repositories.MarkUndated(ctx, repository.Stored{Backup: r.Backups[0], Repository: r}))
	u := w.upkeep()
	u.epoch = fencing.Epoch{ID: "first"}
	withoutDisk(func() { expectError(t, u.updateCatalogs(ctx), "missing") })
	must(t, u.updateCatalogs(ctx))

	restoreSnapshot()
	must(t, state.Delete(ctx, w.Documents, volumes.SetsDir+"/set"))
	u.epoch = fencing.Epoch{ID: "second", At: time.Now()}
	withoutDisk(func() { must(t, u.prune(ctx)) })
	must(t, u.prune(ctx))
	expectText(t, w.warningOfBackup(), "if a clock was wrong")

	w.lead(u.epoch)
	must(t, w.Restore(ctx, volumes.RestoreRequest{Claim: "shop/data", Snapshot: "set"}, nil).Err)
	w.expect("data", "agent", "precious")
	must(t, w.recovery(volumes.Recovery{Epoch: "reset"}).run(ctx))
	if cause := w.warningOfBackup(); cause != "" {
		t.Errorf("a reset has brought the warning back: %s", cause)
	}
}

func TestScanRecallsMarksOnlyFromBeforeRestore(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	stop := w.lead(fencing.Epoch{})
	w.provision("data", "agent", "precious")
	w.backUp("set", 1)
	stop()
	restoreSnapshot := w.snapshot()
	r := w.onlyRepository()
	must(t, w.Repositories.MarkLoss(ctx, repository.Stored{Backup: r.Backups[0], Repository: r}, true))
	must(t, w.catalogs.SyncMarks(ctx, r.Location, r.Name, true))
	restoreSnapshot()
	scanMarks := func() bool {
		_, err := w.catalogs.Scan(ctx, w.Cluster, w.dir)
		must(t, err)
		return w.onlyRepository().Backups[0].BeforeLoss
	}

	if scanMarks() {
		t.Error("the original cluster has taken the mark of its restored copy")
	}
	must(t, w.Repositories.Change(ctx, r, func(now *repository.Record) { now.Epoch = "earlier" }))
	if !scanMarks() {
		t.Error("a restored cluster has not taken the mark")
	}
}

func TestPruneKeepsFullBackupThatScanAdded(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	stop := w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "outdated")
	w.backUp("first", 1)
	w.write(dir, "precious")
	w.backUp("set", 1)
	w.write(dir, "")
	w.backUp("wiped", 1)
	stop()
	// The marks are those of a cluster that did not know "set" at the time of the loss.
	must(t, w.Repositories.Change(ctx, w.onlyRepository(), func(r *repository.Record) {
		for i, b := range r.Backups {
			r.Backups[i].BeforeLoss = b.Set == "first"
		}
	}))
	must(t, state.Delete(ctx, w.Documents, volumes.SetsDir+"/set"))
	must(t, w.upkeep().prune(ctx))

	w.lead(fencing.Epoch{})
	must(t, w.Restore(ctx, volumes.RestoreRequest{Claim: "shop/data", Snapshot: "set"}, nil).Err)
	w.expect("data", "agent", "precious")
}

func TestBackupsWaitForUnreadableMarksUnlessRepositoryIsGone(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	stop := w.lead(fencing.Epoch{})
	w.provision("data", "agent", "precious")
	w.backUp("set", 1)
	w.backUp("next", 1)
	stop()
	must(t, state.Delete(ctx, w.Documents, volumes.SetsDir+"/set"))
	u := w.upkeep()
	u.epoch = fencing.Epoch{ID: "second", At: time.Now().Add(-2 * volumes.InheritAfter)}

	path := w.onlyRepository().Path()
	file := filepath.Join(path, catalog.File)
	must(t, os.Remove(file), os.Mkdir(file, 0o700)) // each read fails
	must(t, u.prune(ctx))
	w.expectBackups("data", "next", "set")

	must(t, os.RemoveAll(path))
	must(t, u.prune(ctx))
	w.expectBackups("data", "next")
}

package leader

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// failFreezeIn marks the backups of some sets as not consistent.
func (w *world) failFreezeIn(sets ...string) {
	w.changeBackups(func(b *repository.Backup) {
		if slices.Contains(sets, b.Set) {
			b.NotConsistent = "a file changed"
		}
	})
}

// backUpContents makes a backup with each content, in a set with that name.
func (w *world) backUpContents(dir string, contents ...string) {
	for _, content := range contents {
		w.write(dir, content)
		w.backUp(content, 1)
	}
}

func TestFailedFreezesKeepConsistentBackupAndDoNotPileUp(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "")
	w.backUpContents(dir, "good", "bad-1", "bad-2")
	w.failFreezeIn("bad-1", "bad-2")
	w.expireSets("good", "bad-1", "bad-2")
	w.expectBackups("data", "bad-2", "good")
	w.expectProblems("warning volume-backup-failed")

	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err)
	w.expect("data", "agent", "good")
	w.backUpContents(dir, "later")
	w.expireSets("later")
	w.expectBackups("data", "later")
	w.expectProblems()
}

func TestLossAfterFailedFreezeNamesConsistentBackup(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "")
	w.backUpContents(dir, "good", "bad")
	w.failFreezeIn("bad")
	w.write(dir, "")
	w.backUp("empty", 1)
	all, err := w.Repositories.List(t.Context())
	must(t, err)
	full, _ := repository.LastFull(repository.BackupsOf(all, func(repository.Record) bool { return true }))
	if full.Set != "good" {
		t.Errorf("the last full backup is %q", full.Set)
	}
}

func TestFailedFreezeCountsForAllVolumesOfPod(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	data, _ := w.provision("data", "agent", "old"), w.provision("log", "agent", "old")
	w.backUp("good", 2)
	// The pod has no cgroup, so its freeze fails.
	must(t, w.api.Tracker().Add(runningPod("db", "agent", map[string]string{hook.FreezeTimeoutAnnotation: "1s"}, "data", "log")))
	w.changeAfterFirstPass(data)
	if set := w.backUp("bad", 2); len(set.NotConsistent) != 2 {
		t.Errorf("only %v is not consistent", set.NotConsistent)
	}
}

func TestRestoreOfAllVolumesTakesFailedFreezeOnlyByName(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	data, _ := w.provision("data", "agent", "good"), w.provision("files", "agent", "good")
	w.backUp("good", 2)
	w.write(data, "bad")
	w.backUp("bad", 2)
	all, err := w.Repositories.List(t.Context())
	must(t, err)
	backups := repository.BackupsOf(all, func(r repository.Record) bool { return r.Claim == "shop/data" })
	must(t, w.Repositories.ChangeBackup(t.Context(), backups[0], func(b *repository.Backup) { b.NotConsistent = "a file changed" }))
	restore := func(snapshot string) error {
		_, err := w.RestoreAll(t.Context(), planning.RestoreAllRequest{Namespace: "shop", Snapshot: snapshot}, nil)
		return err
	}
	expectError(t, restore(""), "snapshot bad is not consistent for shop/data")

	w.failFreezeIn("bad")
	must(t, restore(""))
	w.expect("data", "agent", "good")
	must(t, restore("bad"))
	w.expect("data", "agent", "bad")
}

func TestRestoredClusterTakesNoFailedFreeze(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		failed           []string
		rollBack, drill  bool
		content, refusal string
	}{
		"a lost volume gets the consistent backup": {failed: []string{"second"}, content: "first"},
		"a lost volume waits for the name":         {failed: []string{"first", "second"}, refusal: "--snapshot second"},
		"a rollback keeps the data":                {failed: []string{"second"}, rollBack: true, content: "current", refusal: "--snapshot second"},
		"a second drill fails":                     {failed: []string{"first", "second"}, rollBack: true, drill: true, content: "current", refusal: "only by name"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			stop := w.lead(fencing.Epoch{})
			dir := w.provision("data", "agent", "")
			w.backUpContents(dir, "first", "second")
			w.failFreezeIn(c.failed...)
			stop()
			w.write(dir, "current")
			if !c.rollBack {
				must(t, os.RemoveAll(dir))
			}
			w.lead(fencing.Epoch{ID: "restored"})
			r := w.recovery(volumes.Recovery{Epoch: "restored", Snapshot: "second", RollBack: c.rollBack})
			r.drill = c.drill
			must(t, r.submitAll(t.Context(), true))
			w.settle()
			w.expectTransferError(c.refusal)
			if c.content == "" {
				expectFiles(t, dir+"/*", 0)
				w.restoreSet("second")
				c.content = "second"
			}
			w.expect("data", "agent", c.content)
		})
	}
}

func (w *world) expectTransferError(want string) {
	w.t.Helper()
	op, err := w.Operations.Get(w.t.Context(), operation.TransferName("shop/data"))
	must(w.t, err)
	if (op.Error == "") != (want == "") || !strings.Contains(op.Error, want) {
		w.t.Errorf("the error of the transfer is %q, want %q", op.Error, want)
	}
}

package leader

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func (w *world) upkeep() *upkeep {
	settings := func() config.Snapshots { return config.Default().Snapshots }
	return &upkeep{controller: newController(w.Cluster, w.dir, fencing.Epoch{}), paths: w.keys, settings: settings}
}

// expectProblems checks the severity and the code of each problem that the leader reports.
func (w *world) expectProblems(want ...string) {
	w.t.Helper()
	tracker := health.NewTracker("volumes")
	must(w.t, w.upkeep().reportProblems(tracker.Context(w.t.Context())))
	var got []string
	for _, p := range tracker.Problems() {
		got = append(got, fmt.Sprint(p.Severity, " ", p.Code))
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the problems are %v, want %v: %v", got, want, tracker.Problems())
	}
}

// withLargePack backs up a volume, and returns its content and the file of the repository with it.
func (w *world) withLargePack() (content, pack string) {
	random := make([]byte, 100_000)
	_, _ = rand.Read(random) // never fails
	w.provision("data", "agent", string(random))
	w.backUp("first", 1)
	packs, _ := filepath.Glob(w.dir.Path + "/volumes/*/data/*/*")
	return string(random), packs[slices.IndexFunc(packs, func(name string) bool {
		info, err := os.Stat(name)
		return err == nil && info.Size() > 50_000
	})]
}

func TestBackupDoesNotBuildOnMissingData(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	content, pack := w.withLargePack()
	w.backUp("second", 1)
	must(t, w.Forget(t.Context(), "first"))
	w.settle()
	w.backUp("third", 1)
	if checks := w.onlyRepository().Checks; checks != (repository.Checks{}) {
		t.Errorf("a backup has downloaded a repository that only kelp has changed: %+v", checks)
	}
	must(t, os.Remove(pack))
	w.backUp("fourth", 1)
	w.expectProblems("warning volume-backup-damaged")
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data", To: "shop/copy"}, nil).Err)
	w.expect("copy", "agent", content)
}

func TestBackupContinuesAfterConfigurationOfRepositoryWasCut(t *testing.T) {
	for _, size := range []int64{0, 20, 100} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			w := newWorld(t)
			w.lead(fencing.Epoch{})
			content, pack := w.withLargePack()
			must(t, os.Truncate(filepath.Join(pack, "../../../config"), size))
			w.backUp("second", 1)
			w.expectProblems("warning volume-backup-damaged")
			must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data", To: "shop/copy"}, nil).Err)
			w.expect("copy", "agent", content)
		})
	}
}

func TestScheduledCheckFindsChangedByte(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.lead(fencing.Epoch{})
	_, pack := w.withLargePack()
	checkAfter := func(days int) error { return w.upkeep().checkDue(ctx, time.Now().AddDate(0, 0, days)) }
	must(t, checkAfter(1))
	if list, err := w.List(ctx, config.Snapshots{}); err != nil || list[0].Checked.IsZero() || list[0].DataChecked.IsZero() {
		t.Errorf("after a check, the volumes are %+v, %v", list, err)
	}
	flip := func() {
		data, err := os.ReadFile(pack)
		data[1000] ^= 1
		must(t, err, os.WriteFile(pack, data, 0o600))
	}
	flip()
	must(t, checkAfter(2)) // it reads no data
	w.expectProblems()
	expectError(t, checkAfter(31), "restic check")
	w.expectProblems("error volume-backup-damaged")
	flip()
	_, err := w.Verify(ctx, nil, false, nil)
	must(t, err)
	w.expectProblems()

	flip()
	expectError(t, w.Restore(ctx, planning.RestoreRequest{Claim: "shop/data"}, nil).Err, "verification failed")
	w.expectProblems("error volume-backup-damaged")
}

func TestMissingDestinationIsNotNew(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "data")
	w.backUp("first", 1)
	w.provision("new", "agent", "new")
	folder := w.dir.Path + "/volumes"
	must(t, os.Rename(folder, folder+"-unmounted"))
	expectError(t, errors.New(w.backUp("second", 0).Lacking[1].Reason), "--start-over")
	expectFiles(t, folder, 0)
	w.expectProblems("warning volume-backup-failed", "error volume-backup-damaged")

	must(t, os.Rename(folder+"-unmounted", folder))
	w.backUp("third", 2)
	expectFiles(t, folder+"/*", 2)
	w.expectProblems()

	must(t, os.RemoveAll(folder))
	if set, err := w.Backup(t.Context(), operation.BackupRequest{Name: "fourth", To: w.dir, StartOver: true}, nil); err != nil || set.Volumes != 2 {
		t.Errorf("a new start has saved %+v, %v", set, err)
	}
}

func TestLastFullBackupOfWipedVolumeStays(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "precious")
	w.backUp("full", 1)
	w.write(dir, "")
	w.backUp("wiped", 1)
	w.backUp("still-wiped", 1)
	must(t, w.Forget(ctx, "full"), w.Forget(ctx, "wiped"))
	w.settle()
	w.expectProblems("warning volume-shrank")
	must(t, w.Restore(ctx, planning.RestoreRequest{Claim: "shop/data", Snapshot: "full"}, nil).Err)
	w.expectProblems()
	w.backUp("back", 1)
	w.expectProblems()
	expectError(t, w.AcceptLoss(ctx, "shop/data"), "no loss")

	w.write(w.expect("data", "agent", "precious"), "")
	w.backUp("cleaned", 1)
	must(t, w.Forget(ctx, "back"), w.AcceptLoss(ctx, "shop/data"))
	w.settle()
	w.expectProblems()
	w.expectBackups("data", "cleaned", "still-wiped")
}

func TestSecondWipeAfterRestoreOfLastFullBackupIsReported(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "precious")
	w.backUp("full", 1)
	w.write(dir, "")
	w.backUp("wiped", 1)
	must(t, w.Restore(ctx, planning.RestoreRequest{Claim: "shop/data", Snapshot: "full"}, nil).Err)
	must(t, w.Forget(ctx, "full"))
	w.settle()
	w.expectProblems()
	w.expectBackups("data", "wiped", "full")

	w.write(w.expect("data", "agent", "precious"), "")
	w.backUp("wiped-again", 1)
	w.expectProblems("warning volume-shrank")
}

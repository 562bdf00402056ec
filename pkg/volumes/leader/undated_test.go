package leader

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/tests/need"
)

// redateBackup gives the only backup the date of a wrong clock.
func (w *world) redateBackup(date time.Time) {
	must(w.t, w.Repositories.Change(w.t.Context(), w.onlyRepository(), func(r *repository.Record) { r.Backups[0].Time = date }))
}

func (w *world) restoreNewest() string {
	r := volumes.RestoreRequest{Claim: "shop/data"}
	r.Prefer = copies.PreferNewest
	result := w.Restore(w.t.Context(), r, nil)
	must(w.t, result.Err)
	return result.Note
}

// expectUndatedOn checks that an entry outlasts expiry with a warning, and that its remedy brings the content.
func (w *world) expectUndatedOn(node, content string) {
	w.t.Helper()
	must(w.t, w.machines[node].Sweeper(0).Sweep(w.t.Context()))
	entries, err := volumedir.At(w.machines[node].Paths.LocalStorage).Trash().ListDiverged()
	if err != nil || len(entries) != 1 {
		w.t.Fatalf("node %s warns of %v, want one entry; %v", node, entries, err)
	}
	expectText(w.t, standby.Diverged(node, entries[0]).Cause, "if a clock was wrong")
	must(w.t, w.Undelete(w.t.Context(), volumes.UndeleteRequest{Claim: "shop/data", ID: entries[0].ID}, nil).Err)
	w.expect("data", node, content)
	if w.warningOfBackup() != "" {
		w.t.Error("the choice of a person has raised another doubt")
	}
}

func (w *world) warningOfBackup() string {
	all, err := w.Repositories.List(w.t.Context())
	must(w.t, err)
	found := problemsOf(nil, repository.ByVolume(all), "")
	if i := slices.IndexFunc(found, func(p health.Problem) bool { return p.Code == health.StandbyDiverged }); i >= 0 {
		return found[i].Cause
	}
	return ""
}

func TestDeletedClaimThatSeemsOlderThanItsBackupIsKept(t *testing.T) {
	w := newWorld(t)
	stop := w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "saved")
	w.backUp("set", 1)
	stop()
	w.write(dir, "last")
	w.deleteClaim("data", dir)
	w.redateBackup(time.Now())
	w.leadWithCrashes(func(operation.Step) {})
	expectText(t, w.restoreNewest(), "kelp keeps it")
	w.expect("data", "agent", "saved")
	w.expectUndatedOn("agent", "last")
}

func TestStandbyCopyThatSeemsOlderThanBackupIsKept(t *testing.T) {
	w, dir := newPairWorld(t, "saved")
	w.backUp("set", 1)
	w.write(dir, "last")
	w.copyToStandby()
	must(t, os.RemoveAll(dir))
	w.maintainPairs(fencing.Epoch{}, "shop/data")
	w.redateBackup(time.Now())
	expectText(t, w.restoreNewest(), "kelp keeps it")
	w.expect("data", "agent", "saved")
	w.copyToStandby()
	w.expectUndatedOn("server", "last")
}

func TestBackupThatStaleStandbyHasBeatenIsKept(t *testing.T) {
	w, dir := newPairWorld(t, "stale")
	w.setIntercept(func(next http.Handler, res http.ResponseWriter, req *http.Request) {
		if strings.Contains(req.URL.Path, standby.Path) {
			http.Error(res, "cut off", http.StatusBadGateway)
			return
		}
		next.ServeHTTP(res, req)
	})
	w.write(dir, "last")
	w.backUp("set", 1)
	w.redateBackup(time.Now().AddDate(1, 0, 0))
	w.evict("agent")
	results, err := w.RestoreLost(t.Context(), volumes.RescueRequest{}, nil)
	must(t, err, results[0].Err)
	w.expect("data", "server", "stale")
	expectText(t, w.warningOfBackup(), "if a clock was wrong", "the backup in set")

	w.backUp("next", 1)
	must(t, state.Delete(t.Context(), w.Documents, volumes.SetsDir+"/set"))
	must(t, w.Operations.Submit(t.Context(), operation.New(operation.Prune)))
	w.settle()
	must(t, w.Restore(t.Context(), volumes.RestoreRequest{Claim: "shop/data", Snapshot: "set"}, nil).Err)
	w.expect("data", "server", "last")
	if cause := w.warningOfBackup(); cause != "" {
		t.Errorf("the warning stays after the restore: %s", cause)
	}
}

func TestUndatedCopyIsKeptIfItsNodeDiesDuringRecovery(t *testing.T) {
	w := newWorld(t)
	stop := w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "saved")
	w.backUp("set", 1)
	w.write(dir, "last")
	must(t, w.Move(t.Context(), "shop/data", "server", nil).Err)
	must(t, os.RemoveAll(w.expect("data", "server", "last")))
	w.redateBackup(time.Now().AddDate(1, 0, 0))
	w.setIntercept(func(next http.Handler, res http.ResponseWriter, req *http.Request) {
		w.setDown("agent", true)
		next.ServeHTTP(res, req)
	})
	expectText(t, w.restoreNewest(), "kelp keeps it", "has not marked its copy yet")
	stop()
	w.setIntercept(nil)
	w.setDown("agent", false)
	trash := volumedir.At(w.machines["agent"].Paths.LocalStorage).Trash()
	entries, err := trash.List()
	must(t, err)
	expectError(t, w.CheckExpiry(t.Context(), fencing.Epoch{}, entries[0]), volumedir.ErrClaimIsBack.Error())

	w.lead(fencing.Epoch{})
	w.awaitCleanups()
	w.expectUndatedOn("agent", "last")
}

func TestSecondRestoreOfNamespaceDoubtsNoClock(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: deleteNamespace}, step{action: restoreNamespace}, step{action: backUp})
	said := s.play(step{action: deleteNamespace}, step{action: restoreNamespace})
	if strings.Contains(said, "clock") {
		t.Errorf("all dates are right, but kelp says: %s", said)
	}
}

func TestRecoveryThatFindsItsDirectoryLeavesStandbyAlone(t *testing.T) {
	w, _ := newPairWorld(t, "saved")
	w.backUp("set", 1)
	pairs, err := w.Standbys.List(t.Context())
	must(t, err)
	w.recoverFrom(func(t *operation.Transfer) {
		t.IfMissing = true
		for _, r := range pairs {
			t.Undated.Entries = map[string][]string{r.Standby: {r.ID}}
		}
	})
	w.settle()
	expectFiles(t, w.machines["server"].Paths.LocalStorage+"/.trash/*/data", 0)
}

func mountReadOnly(t *testing.T, dir string) {
	must(t, syscall.Mount(dir, dir, "", syscall.MS_BIND, ""))
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) }) // unless the test has done so
	must(t, syscall.Mount("", dir, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
}

func TestUndatedCopyIsKeptIfItsNodeCannotWrite(t *testing.T) {
	need.Privileges(t)
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "saved")
	w.backUp("set", 1)
	w.write(dir, "last")
	w.deleteClaim("data", dir)
	w.redateBackup(time.Now())
	trash := volumedir.At(w.machines["agent"].Paths.LocalStorage).Trash()
	entries, err := trash.List()
	must(t, err)
	entry := filepath.Dir(trash.Path(entries[0].ID))
	mountReadOnly(t, entry)
	expectText(t, w.restoreNewest(), "kelp tries again")
	expectError(t, w.CheckExpiry(t.Context(), fencing.Epoch{}, entries[0]), volumedir.ErrClaimIsBack.Error())

	must(t, syscall.Unmount(entry, syscall.MNT_DETACH))
	w.awaitCleanups()
	w.expectUndatedOn("agent", "last")
}

func TestUndatedCopyMakesNoRoomBeforeItIsMarked(t *testing.T) {
	w := newWorld(t)
	storage := w.machines["agent"].Paths.LocalStorage
	mountDisk(t, storage)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "saved")
	w.backUp("set", 1)
	writeRandom(dir+"/large", diskSize/2)
	w.deleteClaim("data", dir)
	w.redateBackup(time.Now())
	trash := volumedir.At(storage).Trash()
	entries, err := trash.List()
	must(t, err)
	mountReadOnly(t, filepath.Dir(trash.Path(entries[0].ID)))
	expectText(t, w.restoreNewest(), "kelp tries again")

	writeRandom(w.provision("other", "server", "other")+"/large", diskSize/2)
	refuse := volumes.Questions{Confirm: func(plans []volumes.Plan) error { return errors.New(volumes.DescribePurges(plans[0].Purges)) }}
	expectError(t, w.MoveAsking(t.Context(), "shop/other", "agent", refuse, nil).Err, "not enough disk space")
}

func TestUndatedBackupOutlastsRestoreOfEarlierSnapshot(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	stop := w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "last")
	w.backUp("set", 1)
	stop()
	restoreSnapshot := w.snapshot()
	w.write(dir, "stale")
	r := w.onlyRepository()
	must(t, w.Repositories.MarkUndated(ctx, repository.Stored{Backup: r.Backups[0], Repository: r}))
	must(t, w.catalogs.Sync(ctx, r.Location, r.Name, true))

	restoreSnapshot()
	must(t, w.recovery(volumes.Recovery{Epoch: "restored", Snapshot: "set"}).run(ctx))
	w.lead(fencing.Epoch{ID: "restored"})
	w.settle()
	w.backUp("next", 1)
	must(t, state.Delete(ctx, w.Documents, volumes.SetsDir+"/set"))
	must(t, w.Operations.Submit(ctx, operation.New(operation.Prune)))
	w.settle()
	expectText(t, w.warningOfBackup(), "if a clock was wrong")
	must(t, w.Restore(ctx, volumes.RestoreRequest{Claim: "shop/data", Snapshot: "set"}, nil).Err)
	w.expect("data", "agent", "last")
	_, err := w.catalogs.Scan(ctx, w.Cluster, r.Location)
	must(t, err, w.catalogs.Sync(ctx, r.Location, r.Name, false))
	if cause := w.warningOfBackup(); cause != "" {
		t.Errorf("the catalog has brought the warning back: %s", cause)
	}
}

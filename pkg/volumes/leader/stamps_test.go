package leader

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// redateBackups gives all backups the date of a wrong clock.
func (w *world) redateBackups(date time.Time) {
	w.changeBackups(func(b *repository.Backup) { b.Time = date })
}

func (w *world) changeBackups(change func(*repository.Backup)) {
	all, err := w.Repositories.List(w.t.Context())
	must(w.t, err)
	for _, r := range all {
		must(w.t, w.Repositories.Change(w.t.Context(), r, func(now *repository.Record) {
			for i := range now.Backups {
				change(&now.Backups[i])
			}
		}))
	}
}

func (w *world) restoreNewest() {
	must(w.t, w.Restore(w.t.Context(), planning.RestoreRequest{Claim: "shop/data", Prefer: copies.PreferNewest}, nil).Err)
}

func (w *world) restoreSet(name string) {
	must(w.t, w.Restore(w.t.Context(), planning.RestoreRequest{Claim: "shop/data", Snapshot: name}, nil).Err)
}

// expireSets deletes sets as the retention of snapshots does, and waits for the prune.
func (w *world) expireSets(names ...string) {
	for _, name := range names {
		must(w.t, w.Forget(w.t.Context(), name))
	}
	w.settle()
}

// saveDirectory returns a function that takes the file and the history of a volume back to the present state.
func (w *world) saveDirectory(dir string) (goBack func()) {
	storage := volumedir.At(filepath.Dir(dir))
	stamp := storage.Stamp(filepath.Base(dir))
	content, err := os.ReadFile(dir + "/file")
	must(w.t, err)
	return func() {
		w.write(dir, string(content))
		must(w.t, storage.SetStamp(filepath.Base(dir), stamp))
	}
}

// newRevertedWorld has the backups monday and tuesday. The disk has then gone back to monday, and has had two more.
func newRevertedWorld(t *testing.T) *world {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "monday")
	w.backUp("monday", 1)
	goBack := w.saveDirectory(dir)
	w.write(dir, "tuesday")
	w.backUp("tuesday", 1)
	goBack()
	w.backUp("wednesday", 1)
	w.backUp("thursday", 1)
	w.expireSets("monday", "tuesday", "wednesday")
	w.expectBackups("data", "thursday", "tuesday")
	w.expectProblems("warning standby-diverged")
	return w
}

func TestBackupOutlastsDiskThatGoesBackUntilItIsRestored(t *testing.T) {
	w := newRevertedWorld(t)
	w.restoreSet("tuesday")
	w.expect("data", "agent", "tuesday")
	w.backUp("friday", 1)
	w.expectProblems()
	w.expireSets("thursday")
	w.expectBackups("data", "friday")
}

func TestDivergedBackupExpiresOnceAccepted(t *testing.T) {
	w := newRevertedWorld(t)
	must(t, w.AcceptLoss(t.Context(), "shop/data"))
	w.settle()
	w.expectBackups("data", "thursday")
	w.expectProblems()
}

func TestOtherCommandsDoNotReleaseDivergedBackup(t *testing.T) {
	w := newRevertedWorld(t)
	must(t, w.Move(t.Context(), "shop/data", "server", nil).Err)
	w.restoreSet("thursday")
	must(t, w.Undelete(t.Context(), planning.UndeleteRequest{Claim: "shop/data"}, nil).Err)
	w.backUp("friday", 1)
	w.deleteClaim("data", w.expect("data", "server", "monday"))
	w.expireSets("thursday", "friday")
	w.expectBackups("data", "tuesday")
}

func TestDiskThatGoesBackToBeforeItsFirstBackupIsNoticed(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "new")
	goBack := w.saveDirectory(dir)
	w.write(dir, "precious")
	w.backUp("first", 1)
	goBack()
	w.backUp("second", 1)
	w.expireSets("first")
	w.expectBackups("data", "second", "first")
}

func TestDeletedClaimBeatsItsBackupWhateverTheDates(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "saved")
	w.backUp("set", 1)
	w.write(dir, "last")
	w.deleteClaim("data", dir)
	w.redateBackups(time.Now())
	w.restoreNewest()
	w.expect("data", "agent", "last")
}

func TestIdleStandbyCopyGetsStampOfBackup(t *testing.T) {
	w, _ := newPairWorld(t, "idle")
	w.backUp("set", 1)
	w.copyToStandby()
	w.redateBackups(time.Now())
	w.evict("agent")
	results, err := w.RestoreLost(t.Context(), planning.RescueRequest{}, nil)
	must(t, err, results[0].Err)
	if results[0].From != copies.Standby {
		t.Errorf("the claim has got the %s", results[0].From)
	}
	w.backUp("next", 1)
	w.expireSets("set")
	w.expectBackups("data", "next")
}

func TestBackupBeatsStaleStandbyCopyWhateverTheDates(t *testing.T) {
	w, dir := newPairWorld(t, "stale")
	w.backUp("first", 1)
	w.copyToStandby()
	w.setIntercept(func(next http.Handler, res http.ResponseWriter, req *http.Request) {
		if strings.Contains(req.URL.Path, standby.Path) {
			http.Error(res, "cut off", http.StatusBadGateway)
			return
		}
		next.ServeHTTP(res, req)
	})
	w.write(dir, "last")
	w.backUp("set", 1)
	w.redateBackups(time.Now().AddDate(-1, 0, 0))
	w.evict("agent")
	results, err := w.RestoreLost(t.Context(), planning.RescueRequest{}, nil)
	must(t, err, results[0].Err)
	w.expect("data", "server", "last")
}

func TestStandbyCopyFromDuringUploadBeatsBackup(t *testing.T) {
	w, dir := newPairWorld(t, "saved")
	var isCutOff atomic.Bool
	w.setIntercept(func(next http.Handler, res http.ResponseWriter, req *http.Request) {
		if strings.Contains(req.URL.Path, standby.Path) && isCutOff.Load() {
			http.Error(res, "cut off", http.StatusBadGateway)
			return
		}
		isLastUpload := req.Method == http.MethodPost && strings.Contains(req.URL.Path, "/snapshots/")
		if isLastUpload {
			w.write(dir, "later")
			must(t, w.workerOf("agent").Sources.CopyNow(t.Context()))
			isCutOff.Store(true)
		}
		next.ServeHTTP(res, req)
	})
	w.backUp("set", 1)
	w.evict("agent")
	results, err := w.RestoreLost(t.Context(), planning.RescueRequest{}, nil)
	must(t, err, results[0].Err)
	w.expect("data", "server", "later")
}

func TestSecondRestoreOfNamespaceDoubtsNoClock(t *testing.T) {
	s := siteWithNewerData(t)
	s.play(step{action: deleteNamespace}, step{action: restoreNamespace}, step{action: backUp})
	said := s.play(step{action: deleteNamespace}, step{action: restoreNamespace})
	if strings.Contains(said, "clock") {
		t.Errorf("all dates are right, but kelp says: %s", said)
	}
}

// The restored cluster writes nothing into the repository of the original.
func TestLastFullBackupOutlastsSecondRestore(t *testing.T) {
	w := newWorld(t)
	stop := w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "precious")
	w.backUp("set", 1)
	stop()
	restoreSnapshot := w.snapshot()
	stop = w.lead(fencing.Epoch{ID: "first"})
	w.write(dir, "")
	w.backUp("wiped", 1)
	stop()
	restoreSnapshot()
	must(t, w.recovery(volumes.Recovery{Epoch: "second", Snapshot: "set"}).run(t.Context()))
	w.lead(fencing.Epoch{ID: "second"})
	w.settle()
	w.backUp("next", 1)
	w.expireSets("set", "wiped")
	w.expectProblems("warning volume-shrank")
	w.restoreSet("set")
	w.expect("data", "agent", "precious")
}

func TestBackupsWithoutStampsWaitForScanAfterRestore(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	stop := w.lead(fencing.Epoch{})
	w.provision("data", "agent", "precious")
	w.backUp("first", 1)
	w.backUp("second", 1)
	stop()
	w.changeBackups(func(b *repository.Backup) { b.Stamp = nil })
	must(t, state.Delete(ctx, w.Documents, volumes.SetsDir+"/first"))
	u := w.upkeep()
	u.epoch = fencing.Epoch{ID: "restored", At: time.Now().Add(-2 * volumes.InheritAfter)}
	must(t, u.prune(ctx))
	w.expectBackups("data", "second", "first")
	must(t, w.recovery(volumes.Recovery{Epoch: u.epoch.ID}).search(ctx), u.prune(ctx))
	w.expectBackups("data", "second")
}

package leader

import (
	"os"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs/btrfstest"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func (w *world) mountBtrfs() {
	for _, m := range w.machines {
		btrfstest.Mount(w.t, m.Paths.LocalStorage, 200<<20)
	}
}

// annotate sets the mode of a claim, if that exists, or removes it.
func (w *world) annotate(name string, mode standby.Mode) {
	namespace, name, _ := strings.Cut(name, "/")
	api := w.api.CoreV1().PersistentVolumeClaims(namespace)
	claim, err := api.Get(w.t.Context(), name, metav1.GetOptions{})
	if err != nil {
		return
	}
	metav1.SetMetaDataAnnotation(&claim.ObjectMeta, standby.Annotation, string(mode))
	if mode == "" {
		delete(claim.Annotations, standby.Annotation)
	}
	_, err = api.Update(w.t.Context(), claim, metav1.UpdateOptions{})
	must(w.t, err)
}

// maintainPairs makes passes until the leader has nothing to do.
func (w *world) maintainPairs(epoch fencing.Epoch, claims ...string) {
	w.t.Helper()
	p := newPairs(newController(w.Cluster, w.dir, epoch), Failover{Enabled: func() bool { return true }, Reached: func(string) bool { return false }})
	for range 20 {
		pause, err := p.pass(w.t.Context(), claims)
		must(w.t, err)
		w.settle()
		if pause != actedPause {
			return
		}
	}
	w.t.Fatal("the leader does not come to rest")
}

// copyToStandby gives shop/data a current standby copy.
func (w *world) copyToStandby() {
	w.t.Helper()
	w.maintainPairs(fencing.Epoch{}, "shop/data")
	failed := w.workers["agent"].Sources.CopyNow(w.t.Context()) // also those of pairs that have ended
	if s := w.standbyStatus(); s.Node != "server" || s.Current.IsZero() || s.Problem != "" {
		w.t.Fatalf("the standby is %+v: %v", s, failed)
	}
}

func (w *world) standbyStatus() volumelist.StandbyStatus {
	list, err := w.List(w.t.Context(), config.Snapshots{})
	must(w.t, err)
	w.Measure(w.t.Context(), list)
	return *list[0].Standby
}

// newPairWorld has the claim shop/data on the agent, with a standby copy.
func newPairWorld(t *testing.T, content string) (w *world, dir string) {
	w = newWorld(t)
	w.mountBtrfs()
	w.lead(fencing.Epoch{})
	dir = w.provision("data", "agent", content)
	w.annotate("shop/data", standby.Manual)
	w.copyToStandby()
	return w, dir
}

// expectInTrashOfServer checks the only entry there.
func (w *world) expectInTrashOfServer(reason volumedir.Reason, content string) {
	w.t.Helper()
	trash := volumedir.At(w.machines["server"].Paths.LocalStorage).Trash()
	entries, err := trash.List()
	if len(entries) != 1 || entries[0].Reason != reason {
		w.t.Fatalf("the trash has %+v, want one entry with the reason %s: %v", entries, reason, err)
	}
	expectContent(w.t, trash.Path(entries[0].ID)+"/file", content)
}

func TestLostVolumeGetsStandbyCopyInsteadOfBackup(t *testing.T) {
	w, dir := newPairWorld(t, "saved")
	frozen := w.addFrozenPod(nil)
	must(t, os.Remove(frozen), os.Mkdir(frozen, 0o700)) // a freeze would fail
	w.backUp("set", 1)
	if method := w.onlyRepository().Backups[0].Method; method != "snapshot" {
		t.Errorf("the method of the backup is %s", method)
	}
	w.write(dir, "copied")
	w.copyToStandby()
	w.evict("agent")
	results, err := w.RestoreLost(t.Context(), planning.RescueRequest{}, nil)
	must(t, err, results[0].Err)
	w.expect("data", "server", "copied")
	if results[0].From != copies.Standby {
		t.Errorf("the result is %+v", results[0])
	}
}

func TestRestoreOfMissingVolumeDoesNotOverwriteStandbyCopy(t *testing.T) {
	w, dir := newPairWorld(t, "saved")
	w.backUp("set", 1)
	w.write(dir, "only on the standby")
	w.copyToStandby()
	must(t, os.RemoveAll(dir))
	w.maintainPairs(fencing.Epoch{}, "shop/data")
	result := w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil)
	must(t, result.Err)
	if !strings.Contains(result.Note, "the standby copy on node server") {
		t.Errorf("the note is %q", result.Note)
	}
	_, err := btrfs.Inspect(w.expect("data", "agent", "saved")) // otherwise the pods would restart again
	must(t, err)
	w.copyToStandby()
	w.expectInTrashOfServer(volumedir.StandbyEnded, "only on the standby")
}

func TestCopyGoesToTrashWithAnnotationButNotWithTypingError(t *testing.T) {
	w, _ := newPairWorld(t, "data")
	w.annotate("shop/data", "atuo")
	w.maintainPairs(fencing.Epoch{}, "shop/data")
	if s := w.standbyStatus(); s.Current.IsZero() || !strings.Contains(s.Problem, "neither manual nor auto") {
		t.Errorf("the standby is %+v", s)
	}
	w.annotate("shop/data", "")
	w.maintainPairs(fencing.Epoch{})
	w.expectInTrashOfServer(volumedir.StandbyEnded, "data")
	expectFiles(t, w.machines["server"].Paths.LocalStorage+"/.standby/*/*", 0)
}

func TestNodeArmsOnlyItsOwnPairsAndPromotesNone(t *testing.T) {
	w := newWorld(t)
	pair := standby.Pair{ID: volumedir.NewID(), Primary: "agent", Standby: "server"}
	must(t, w.Standbys.Create(t.Context(), pair, ""))
	for _, c := range []struct {
		node    string
		to      standby.State
		applied bool
	}{{"server", standby.Armed, false}, {"agent", standby.Armed, true}, {"agent", standby.Promoted, false}, {"agent", standby.Ended, false}} {
		records, err := w.Standbys.List(t.Context())
		must(t, err)
		outcome, err := w.Standbys.Request(t.Context(), c.node, pair.ID, standby.Change{To: c.to, Version: records[0].Version})
		if err != nil || outcome.Applied != c.applied {
			t.Errorf("%+v: got %+v, %v", c, outcome, err)
		}
	}
}

func TestLastCopyOfClaimDoesNotExpireWithAnnotation(t *testing.T) {
	for name, lose := range map[string]func(w *world, dir string){
		"node": func(w *world, _ string) { w.evict("agent") },
		"disk": func(w *world, dir string) { must(w.t, os.RemoveAll(dir)) },
	} {
		t.Run(name, func(t *testing.T) {
			w, dir := newPairWorld(t, "data")
			lose(w, dir)
			w.annotate("shop/data", "")
			w.maintainPairs(fencing.Epoch{})
			w.expectInTrashOfServer(volumedir.NodeLost, "data")
		})
	}
}

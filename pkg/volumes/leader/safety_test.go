package leader

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestMoveKeepsOldCopyIfNewOneIsGone(t *testing.T) {
	w := newWorld(t)
	dir := w.provision("data", "agent", "only copy")
	w.api.PrependReactor("create", "persistentvolumes", func(clienttesting.Action) (bool, runtime.Object, error) {
		if err := os.RemoveAll(w.machines["server"].Paths.LocalStorage); err != nil {
			t.Error(err)
		}
		return false, nil, nil
	})
	w.lead(fencing.Epoch{})
	if result := w.Move(t.Context(), "shop/data", "server", nil); !strings.Contains(result.Note, "is missing") {
		t.Errorf("the result is %+v", result)
	}
	expectContent(t, dir+"/file", "only copy")
}

func TestPruneDeletesNothingIfKeptBackupIsMissing(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "first")
	w.backUp("first", 1)
	w.write(dir, "second")
	w.backUp("second", 1)
	newest, _, err := w.Credentials(t.Context(), "shop/data", "")
	files, _ := filepath.Glob(newest.Repository.Path + "/snapshots/" + newest.ID + "*")
	must(t, err, os.Remove(files[0]), w.Forget(t.Context(), "first"))
	w.settle()
	target := t.TempDir()
	w.plainRestic("shop/data", "restore", "latest", "--target", target)
	expectContent(t, filepath.Join(target, filepath.Base(dir), "file"), "first")
}

func TestInterruptedFirstBackupContinuesInItsRepository(t *testing.T) {
	w := newWorld(t)
	w.provision("data", "agent", "first")
	var once sync.Once
	w.setIntercept(func(next http.Handler, res http.ResponseWriter, req *http.Request) {
		if next.ServeHTTP(res, req); req.Method != http.MethodPost || !strings.Contains(req.URL.Path, "/data/") {
			return
		}
		once.Do(func() { // another job for the repository ends this one
			name, _, _ := strings.Cut(strings.TrimPrefix(req.URL.Path, repository.Path), "/")
			_, _ = w.Jobs.Run(t.Context(), "agent", job.Job{Kind: job.List, Targets: []job.Target{{Repository: name}}}, nil)
		})
	})
	w.lead(fencing.Epoch{})
	w.backUp("first", 1)
	expectFiles(t, w.dir.Path+"/volumes/*", 1)
}

// A write to a mapped page that is already dirty changes no timestamp.
func TestBackupContainsMappedWritesAfterFreeze(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "aaaa")
	f, err := os.OpenFile(dir+"/file", os.O_RDWR, 0)
	must(t, err)
	defer f.Close()
	page, err := unix.Mmap(int(f.Fd()), 0, 4, unix.PROT_WRITE, unix.MAP_SHARED)
	must(t, err)
	defer unix.Munmap(page)
	copy(page, "bbbb")
	w.addFrozenPod(nil)
	w.backUp("frozen", 1)
	copy(page, "cccc")
	must(t, w.api.CoreV1().Pods("shop").Delete(t.Context(), "db", metav1.DeleteOptions{}))
	w.backUp("idle", 1)
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data", To: "shop/copy"}, nil).Err)
	w.expect("copy", "agent", "cccc")
}

// finishLongAgo gives the restore or move of a claim an old result.
func (w *world) finishLongAgo(claim string) {
	must(w.t, state.Update(w.t.Context(), w.Documents, operation.Document(operation.TransferName(claim)), func(o *operation.Operation) error {
		o.Name, o.ID, o.Kind, o.Finished = operation.TransferName(claim), job.NewID(), operation.Restore, time.Now().Add(-2*operation.KeepFinished)
		return nil
	}))
}

func TestResultOfRestoreExpiresAndRecoveryDoesNotRepeatIt(t *testing.T) {
	w := newWorld(t)
	stop := w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "old")
	w.backUp("first", 1)
	stop()
	w.lead(fencing.Epoch{ID: "restored"})
	r := w.recovery(volumes.Recovery{Epoch: "restored", Snapshot: "first", RollBack: true})
	must(t, r.submitAll(t.Context(), true))
	w.settle()
	w.write(dir, "new")
	w.finishLongAgo("shop/data")
	w.backUp("second", 1)
	must(t, poll.Until(t.Context(), time.Minute, func(ctx context.Context) error {
		if op, err := w.Operations.Get(ctx, operation.TransferName("shop/data")); err != nil || op.ID == "" {
			return err
		}
		return state.ErrPending
	}), r.submitAll(t.Context(), true))
	w.settle()
	w.expect("data", "agent", "new")
}

func TestDeletionOfOldResultSparesNextOperation(t *testing.T) {
	w := newWorld(t)
	w.finishLongAgo("shop/data")
	next := operation.New(operation.Move)
	next.Name = operation.TransferName("shop/data")
	must(t, state.DeleteIf(t.Context(), w.Documents, operation.Document(next.Name), func(now operation.Operation) bool {
		must(t, w.Operations.Submit(t.Context(), next))
		return !now.Active()
	}))
	if op, err := w.Operations.Get(t.Context(), next.Name); err != nil || op.ID != next.ID {
		t.Errorf("the operation is %+v, %v", op, err)
	}
}

func TestWhichBackupARecoveryTakes(t *testing.T) {
	t.Parallel()
	now := time.Now()
	var all []copies.Copy
	volume := copies.Identity{Volume: "pv", Origin: "pv"}
	for i, set := range []string{"damaged", "newest", "older", "oldest"} {
		c := copies.Copy{Kind: copies.Backup, State: copies.Usable, Identity: volume, Time: now.Add(-time.Duration(i) * time.Hour)}
		c.Backup.Set = set
		c.Backup.ID = set
		all = append(all, c)
	}
	all[0].State = copies.Damaged
	for name, c := range map[string]struct {
		recovery volumes.Recovery
		drill    bool
		want     string
		replace  bool
	}{
		"by default":                {volumes.Recovery{Snapshot: "older"}, false, "newest", false},
		"rollback":                  {volumes.Recovery{RollBack: true, Snapshot: "oldest"}, false, "oldest", true},
		"snapshot lacks the volume": {volumes.Recovery{RollBack: true, Snapshot: "other"}, false, "newest", false},
		"snapshot without volumes":  {volumes.Recovery{RollBack: true, Saved: now.Add(-90 * time.Minute)}, false, "older", true},
		"snapshot before all":       {volumes.Recovery{RollBack: true, Saved: now.Add(-9 * time.Hour)}, false, "newest", false},
		"its clock was ahead":       {volumes.Recovery{RollBack: true, Saved: now.AddDate(1, 0, 0), Listed: []string{"oldest", "older"}}, false, "older", true},
		"its clock was behind":      {volumes.Recovery{RollBack: true, Saved: now.AddDate(-1, 0, 0), Listed: []string{"oldest", "expired"}}, false, "oldest", true},
		"it knows no backup":        {volumes.Recovery{RollBack: true, Saved: now.AddDate(1, 0, 0), Listed: []string{}}, false, "newest", false},
		"second drill":              {volumes.Recovery{RollBack: true, Snapshot: "oldest"}, true, "newest", true},
	} {
		choice, replace := recovery{Recovery: c.recovery, drill: c.drill}.pick(all, volume)
		if b := choice.Taken.Backup; b.Set != c.want || replace != c.replace {
			t.Errorf("%s: got %s, %v", name, b.Set, replace)
		}
	}
}

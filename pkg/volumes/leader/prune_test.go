package leader

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// pruning is a world with the claim shop/data and records of backups whose snapshots have expired. The
// repositories have no files, so their prunes fail after the records have changed.
type pruning struct {
	*world
	c      *controller
	volume string
}

func newPruning(t *testing.T) pruning {
	w := newWorld(t)
	name, _, _ := strings.Cut(filepath.Base(w.provision("data", "agent", "")), "_")
	return pruning{w, newController(w.Cluster, w.dir, fencing.Epoch{}), name}
}

// add records a repository with one backup, whose set is also its ID.
func (p pruning) add(set string, age time.Duration, change func(*repository.Record)) {
	r := repository.Record{Volume: p.volume, Claim: "shop/data", Location: p.dir, Created: true, Backups: []repository.Backup{{Set: set, ID: set, Time: time.Now().Add(-age)}}}
	change(&r)
	_, err := p.c.create(p.t.Context(), r)
	must(p.t, err)
}

func (p pruning) expectKept(want ...string) {
	p.t.Helper()
	_ = p.c.prune(p.t.Context())
	copies, err := p.Backups(p.t.Context(), "shop/data")
	var kept []string
	for _, c := range copies {
		kept = append(kept, c.Set)
	}
	if err != nil || !slices.Equal(kept, want) {
		p.t.Errorf("the backups are %v, want %v: %v", kept, want, err)
	}
}

func intact(*repository.Record) {}

func TestPruneKeepsLastUsableBackup(t *testing.T) {
	p := newPruning(t)
	p.add("damaged", time.Hour, func(r *repository.Record) { r.Problem = "restic check: repository contains errors" })
	p.add("lost", 2*time.Hour, func(r *repository.Record) { r.Location.Server = "evicted" })
	p.add("good", 3*time.Hour, intact)
	p.add("old", 4*time.Hour, intact)
	p.expectKept("damaged", "good")
}

func TestPruneKeepsLastBackupOfClaimWithoutVolume(t *testing.T) {
	p := newPruning(t)
	p.add("last", time.Hour, intact)
	must(t, p.api.CoreV1().PersistentVolumes().Delete(t.Context(), p.volume, metav1.DeleteOptions{}))
	p.expectKept("last")
	must(t, p.api.CoreV1().PersistentVolumeClaims("shop").Delete(t.Context(), "data", metav1.DeleteOptions{}))
	p.expectKept()
}

func TestPruneIsRepeatedAfterARestoreHasPostponedIt(t *testing.T) {
	p := newPruning(t)
	expectRequests := func(want int) {
		t.Helper()
		must(t, p.c.repeatPostponedPrune(t.Context()))
		all, err := p.Operations.List(t.Context())
		maps.DeleteFunc(all, func(_ string, op operation.Operation) bool { return op.Kind != operation.Prune })
		if err != nil || len(all) != want {
			t.Errorf("%d prunes were requested, want %d: %v", len(all), want, err)
		}
	}
	p.add("forgotten", time.Hour, intact)
	must(t, p.api.CoreV1().PersistentVolumes().Delete(t.Context(), p.volume, metav1.DeleteOptions{}))
	must(t, p.api.CoreV1().PersistentVolumeClaims("shop").Delete(t.Context(), "data", metav1.DeleteOptions{}))
	restore := operation.Operation{Name: operation.TransferName("shop/data"), ID: "1", Kind: operation.Restore, Transfer: &operation.Transfer{}}
	must(t, p.Operations.Submit(t.Context(), restore))
	expectRequests(0)
	p.expectKept("forgotten")
	expectRequests(1)

	must(t, state.Delete(t.Context(), p.Documents, operation.Document(restore.Name)))
	p.expectKept()
	expectRequests(1)
}

func TestPruneKeepsLastBackupOfRetainedVolume(t *testing.T) {
	p := newPruning(t)
	p.add("last", time.Hour, intact)
	pv, err := p.api.CoreV1().PersistentVolumes().Get(t.Context(), p.volume, metav1.GetOptions{})
	must(t, err)
	pv.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimRetain
	_, err = p.api.CoreV1().PersistentVolumes().Update(t.Context(), pv, metav1.UpdateOptions{})
	must(t, err, p.api.CoreV1().PersistentVolumeClaims("shop").Delete(t.Context(), "data", metav1.DeleteOptions{}))
	p.expectKept("last")
}

func TestPruneDeletesNothingWithoutAPI(t *testing.T) {
	p := newPruning(t)
	p.add("last", time.Hour, intact)
	p.api.PrependReactor("*", "persistentvolumeclaims", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, errors.New("connection refused")
	})
	p.expectKept("last")
}

func TestPruneSeesClaimThatComesBackWhileItRuns(t *testing.T) {
	p := newPruning(t)
	p.add("last", time.Hour, intact)
	claim, err := p.api.CoreV1().PersistentVolumeClaims("shop").Get(t.Context(), "data", metav1.GetOptions{})
	must(t, err, p.api.CoreV1().PersistentVolumeClaims("shop").Delete(t.Context(), "data", metav1.DeleteOptions{}))

	// The claim comes back during the job for a repository that is earlier in the alphabet.
	first := repository.Record{Name: "a", Volume: "a", Claim: "shop/other", Location: p.dir}
	must(t, state.Update(t.Context(), p.Documents, first.Document(), func(r *repository.Record) error { *r = first; return nil }))
	send, once := p.Jobs.Send, new(sync.Once)
	p.Jobs.Send = func(ctx context.Context, method, path string) (string, error) {
		once.Do(func() { must(t, p.api.Tracker().Add(claim)) })
		return send(ctx, method, path)
	}
	p.expectKept("last")
}

func TestInheritedRepositoryIsDeletedOnlyFromOwnDirectory(t *testing.T) {
	p := newPruning(t)
	shared := repository.Location{Server: "server", Path: t.TempDir()}
	for _, at := range []repository.Location{p.dir, shared} {
		r, err := p.c.create(t.Context(), repository.Record{Volume: "pvc-1", Claim: "shop/deleted", Location: at})
		must(t, err, os.MkdirAll(r.Path(), 0o700))
	}
	restored := newController(p.Cluster, p.dir, fencing.Epoch{ID: "later", At: time.Now().Add(-2 * volumes.InheritAfter)})
	must(t, restored.prune(t.Context()))
	expectFiles(t, p.dir.Path+"/volumes/*", 0)
	expectFiles(t, shared.Path+"/volumes/*", 1)
}

package leader

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/catalog"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

const firstToken, secondToken = "the-first-secret-of-the-servers", "the-second-secret-of-the-servers"

func (w *world) setToken(text string) {
	must(w.t, atomicfile.Write(w.keys.TokenFile, []byte(text), 0o600))
}

// recovery returns the start of the server after a restore.
func (w *world) recovery(r volumes.Recovery) recovery {
	r.Submitted = map[string]bool{}
	storage := Storage{w.stores, w.catalogs, func(context.Context) (repository.Location, error) { return w.dir, nil }}
	return recovery{Recovery: r, Cluster: w.Cluster, Storage: storage, own: w.dir, requested: true, hasNode: true}
}

// snapshot returns a function that brings back the current records and sets.
func (w *world) snapshot() (restore func()) {
	list := func() map[string]json.RawMessage {
		all := map[string]json.RawMessage{}
		for _, dir := range []string{repository.Dir, volumes.SetsDir} {
			found, err := state.List[json.RawMessage](w.t.Context(), w.Documents, dir)
			must(w.t, err)
			for name, content := range found {
				all[dir+"/"+name] = content
			}
		}
		return all
	}
	saved := list()
	return func() {
		for name := range list() {
			must(w.t, state.Delete(w.t.Context(), w.Documents, name))
		}
		for name, content := range saved {
			must(w.t, state.Put(w.t.Context(), w.Documents, name, content))
		}
	}
}

func (w *world) expectBackups(claim string, want ...string) {
	w.t.Helper()
	copies, err := w.Backups(w.t.Context(), "shop/"+claim)
	var got []string
	for _, c := range copies {
		got = append(got, c.Set)
	}
	if err != nil || !slices.Equal(got, want) {
		w.t.Fatalf("the backups of %s are %v, want %v: %v", claim, got, want, err)
	}
}

// removeObjects deletes a claim with its volume, and returns it.
func (w *world) removeObjects(name string) *corev1.PersistentVolumeClaim {
	ctx, api := w.t.Context(), w.api.CoreV1()
	claim, err := api.PersistentVolumeClaims("shop").Get(ctx, name, metav1.GetOptions{})
	must(w.t, err)
	must(w.t, api.PersistentVolumeClaims("shop").Delete(ctx, name, metav1.DeleteOptions{}), api.PersistentVolumes().Delete(ctx, claim.Spec.VolumeName, metav1.DeleteOptions{}))
	return claim
}

func TestRecoveryFindsBackupsThatAreNewerThanSnapshot(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	stop := w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "old")
	w.backUp("first", 1)
	restoreSnapshot := w.snapshot()
	w.write(dir, "new")
	w.provision("later", "agent", "later")
	w.provision("pending", "agent", "pending")
	w.backUp("second", 3)
	must(t, w.Forget(ctx, "first"))
	w.settle()
	stop()

	restoreSnapshot()
	w.removeObjects("later")
	pending := w.removeObjects("pending")
	pending.UID, pending.Spec.VolumeName, pending.Status.Phase = types.UID(pending.Spec.VolumeName[len("pvc-"):]), "", corev1.ClaimPending
	w.evict("agent")
	must(t, w.api.Tracker().Add(pending), w.recovery(volumes.Recovery{Epoch: "restored", Snapshot: "first"}).run(ctx))
	w.lead(fencing.Epoch{ID: "restored"})
	must(t, w.Operations.Submit(ctx, operation.New(operation.Prune)))
	w.settle()
	w.expect("data", "server", "new")
	w.expect("pending", "server", "pending")
	w.expectBackups("data", "second")

	list, err := w.List(ctx, config.Snapshots{})
	must(t, err)
	if list, err = w.WithDeleted(ctx, list); err != nil || len(list) != 3 || !strings.HasPrefix(list[0].Recovered[0], "was recovered from second,") || !list[2].Deleted {
		t.Errorf("the volumes are %+v, %v", list, err)
	}
	if set, err := state.Get[volumes.Set](ctx, w.Documents, volumes.SetsDir+"/second"); err != nil || !set.Standalone {
		t.Errorf("the only backup of an unknown claim can expire: %+v, %v", set, err)
	}
	must(t, w.Restore(ctx, planning.RestoreRequest{Claim: "shop/later"}, nil).Err)
	w.expect("later", "server", "later")
}

func TestWaitingRecoveryTakesBackupThatItFindsLater(t *testing.T) {
	w := newWorld(t)
	stop := w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "old")
	w.backUp("first", 1)
	restoreSnapshot := w.snapshot()
	w.write(dir, "new")
	w.backUp("second", 1)
	stop()
	restoreSnapshot()
	w.evict("agent")
	away := w.dir.Path + "-away"
	must(t, os.Rename(w.dir.Path, away), w.recovery(volumes.Recovery{Epoch: "restored"}).run(t.Context()), os.Rename(away, w.dir.Path))
	w.lead(fencing.Epoch{ID: "restored"})
	w.settle()
	w.expect("data", "server", "new")
}

func TestPruneKeepsBackupsThatOldDatastoreLacks(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "data")
	w.backUp("first", 1)
	w.backUp("second", 1)
	rollBackDisk := w.snapshot()
	w.backUp("third", 1)
	rollBackDisk()
	must(t, w.Forget(t.Context(), "first"))
	w.settle()
	w.expectBackups("data", "third", "second")
	expectFiles(t, w.dir.Path+"/volumes/*/snapshots/*", 2)
}

func TestTokenAloneOpensBackupOfFormat3AfterRotation(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	stop := w.lead(fencing.Epoch{})
	loseDatastore := w.snapshot()
	w.provision("data", "agent", "precious")
	w.backUp("first", 1)
	stop()
	u := w.upkeep()
	must(t, os.Remove(w.onlyRepository().Path()+"/"+catalog.File), u.updateCatalogs(ctx))
	w.setToken(secondToken)
	must(t, u.updateCatalogs(ctx), os.WriteFile(pki.SealingFile(w.keys), []byte("new-key\n"), 0o600))
	w.setToken("the-secret-of-the-new-cluster")
	loseDatastore()
	w.removeObjects("data")
	for want, secret := range []string{firstToken, secondToken} {
		w.catalogs.Token = secret
		if found, err := w.catalogs.Scan(ctx, w.Cluster, w.dir); err != nil || len(found.Added) != want || len(found.Unreadable) != 1-want {
			t.Fatalf("%s finds %+v, %v", secret, found, err)
		}
	}
	w.lead(fencing.Epoch{})
	must(t, w.Restore(ctx, planning.RestoreRequest{Claim: "shop/data"}, nil).Err)
	w.expect("data", "agent", "precious")
}

func TestBackupsOfEarlierServerWithSameNameAreNotListed(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "data")
	w.backUp("first", 1)
	start, rescued := w.recovery(volumes.Recovery{}), repository.Location{Server: "server", Path: w.dir.Path + "-rescued"}
	must(t, os.Rename(w.dir.Path, rescued.Path), start.markLost(ctx))
	w.expectBackups("data", "first") // the same machine, without its disk
	must(t, state.Put(ctx, w.Documents, "machines/server", registry.Machine{Name: "server", State: registry.Joined, Joined: time.Now()}), start.markLost(ctx))
	w.expectBackups("data")
	w.backUp("second", 1)
	_, err := w.catalogs.Scan(ctx, w.Cluster, rescued)
	must(t, err)
	w.expectBackups("data", "second", "first")
}

func TestDeletedClaimComesBackAsItWasAndOtherClaimMakesNameAmbiguous(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "precious")
	claims := w.api.CoreV1().PersistentVolumeClaims("shop")
	_, err := claims.Patch(ctx, "data", types.MergePatchType, []byte(`{"metadata": {"labels": {"app": "shop"},
		"annotations": {"meta.helm.sh/release-name": "shop", "pv.kubernetes.io/bind-completed": "yes"}}}`), metav1.PatchOptions{})
	must(t, err)
	w.backUp("first", 1)
	w.removeObjects("data")
	must(t, w.Restore(ctx, planning.RestoreRequest{Claim: "shop/data"}, nil).Err)
	w.backUp("second", 1)
	must(t, w.Restore(ctx, planning.RestoreRequest{Claim: "shop/data", To: "shop/copy"}, nil).Err)
	if c := w.removeObjects("copy"); len(c.Labels)+len(c.Annotations) > 0 {
		t.Errorf("the copy belongs to the chart: %+v", c.ObjectMeta)
	}
	if c := w.removeObjects("data"); c.Labels["app"] != "shop" || !maps.Equal(c.Annotations, map[string]string{"meta.helm.sh/release-name": "shop"}) {
		t.Errorf("the restored claim has %+v", c.ObjectMeta)
	}

	w.provision("data", "agent", "")
	w.backUp("third", 1)
	must(t, w.Restore(ctx, planning.RestoreRequest{Claim: "shop/data"}, nil).Err) // it has a backup of its own
	w.expect("data", "agent", "")

	w.removeObjects("data")
	w.provision("data", "agent", "")
	err = w.Restore(ctx, planning.RestoreRequest{Claim: "shop/data"}, nil).Err
	for _, text := range []string{"2 claims", "--snapshot second: 8", "--snapshot third: 0"} {
		expectError(t, err, text)
	}
	must(t, w.Restore(ctx, planning.RestoreRequest{Claim: "shop/data", Snapshot: "second"}, nil).Err)
	w.expect("data", "agent", "precious")
}

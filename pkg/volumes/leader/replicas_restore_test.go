package leader

import (
	"errors"
	"os"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/replicas"
)

// replicatedDatabase creates a StatefulSet with one replica on the server and one on the agent. Their backups contain
// "saved", and their directories "current".
func (w *world) replicatedDatabase() (first, second string) {
	set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}}
	set.Spec.VolumeClaimTemplates = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "data"}}}
	must(w.t, w.api.Tracker().Add(set))
	w.lead(fencing.Epoch{})
	first = w.provision("data-db-0", "server", "saved")
	second = w.provision("data-db-1", "agent", "saved")
	w.backUp("saved", 2)
	w.write(first, "current")
	w.write(second, "current")
	return first, second
}

func TestDataOfReplicasIsReplacedOnlyAfterConfirmation(t *testing.T) {
	w := newWorld(t)
	w.replicatedDatabase()
	const claim = "shop/data-db-0"
	refuses := func(command string, err error) {
		t.Helper()
		if !errors.As(err, new(replicas.Error)) {
			t.Errorf("%s has returned %v, want a refusal because of replicas", command, err)
		}
	}
	refuses("a restore", w.Restore(t.Context(), planning.RestoreRequest{Claim: claim}, nil).Err)
	_, err := w.RestoreAll(t.Context(), planning.RestoreAllRequest{Namespace: "shop"}, nil)
	refuses("a restore of all claims", err)
	imported := w.importOf("imported", 0, nil)
	imported.Claim = claim
	imported.Replace = true
	refuses("an import", w.Import(t.Context(), imported, nil).Err)
	declines := planning.Questions{Confirm: func(plans []planning.Plan) error {
		conflict, _ := planning.ReplicasIn(plans)
		return errors.New("declined: " + conflict.Warning())
	}}
	expectError(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: claim, Questions: declines}, nil).Err, "StatefulSet shop/db")
	w.expect("data-db-0", "server", "current")
	w.expect("data-db-1", "agent", "current")

	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: claim, Questions: planning.Questions{ReplaceReplicas: true}}, nil).Err)
	w.expect("data-db-0", "server", "saved")
	refuses("an undelete", w.Undelete(t.Context(), planning.UndeleteRequest{Claim: claim}, nil).Err)
	imported.Confirm = func([]planning.Plan) error { return nil }
	must(t, w.Import(t.Context(), imported, nil).Err)
	w.expect("data-db-0", "server", "imported")
}

func TestReplicaWithoutDataNeedsNoConfirmation(t *testing.T) {
	w := newWorld(t)
	first, _ := w.replicatedDatabase()
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data-db-0", To: "shop/copy"}, nil).Err)
	w.expect("copy", "server", "saved")

	must(t, os.RemoveAll(first))
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data-db-0"}, nil).Err)
	w.expect("data-db-0", "server", "saved")

	w.deleteClaim("data-db-0", first)
	must(t, w.Undelete(t.Context(), planning.UndeleteRequest{Claim: "shop/data-db-0"}, nil).Err)

	w.evict("agent")
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data-db-1"}, nil).Err)
	w.expect("data-db-1", "server", "saved")
}

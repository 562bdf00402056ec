package leader

import (
	"context"
	"io"
	"regexp"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// applyAgain creates shop/data without a volume, and selects the server for it.
func (w *world) applyAgain() *corev1.PersistentVolumeClaim {
	claim := operation.Transfer{Claim: "shop/data", Shape: volumedir.Shape{Class: "local-path", Bytes: 1 << 20}}.NewClaim()
	claim.UID = uuid.NewUUID()
	claim.CreationTimestamp = metav1.Now()
	claim.Annotations = map[string]string{"volume.kubernetes.io/selected-node": "server"}
	must(w.t, w.api.Tracker().Add(claim))
	return claim
}

// admit asks as the provisioner of a leader that has just been elected.
func (w *world) admit(claim *corev1.PersistentVolumeClaim) error {
	return w.Admit(w.t.Context(), claim, new(retention.Memory))
}

// newWorldWithWaitingClaim has a claim whose former data is in the trash of the agent.
func newWorldWithWaitingClaim(t *testing.T) (*world, *corev1.PersistentVolumeClaim) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.install("agent", "orders", 9*24*time.Hour)()
	claim := w.applyAgain()
	expectError(t, w.admit(claim), "to start empty: kelp volume accept shop/data")
	return w, claim
}

func TestWaitingClaimGetsItsDataWithCommandOfItsEvent(t *testing.T) {
	w, claim := newWorldWithWaitingClaim(t)
	w.expireTrash()
	entry := w.expectTrash("deleted on agent: orders").Entries[0]
	if answer := w.askAsAgent(entry.Entry); entry.Fate.Allows(true) || answer != (answerOfFormat7{ClaimIsBack: true}) {
		t.Errorf("a full disk can delete the awaited data: its fate is %+v, and format 7 reads %+v", entry.Fate, answer)
	}
	tracker := health.NewTracker("volumes")
	_, err := w.newLeaderOfRecreated().report(tracker.Context(t.Context()))
	if problems := tracker.Problems(); err != nil || len(problems) != 1 || problems[0].Severity != health.Error {
		t.Errorf("the problems are %v: %v", problems, err)
	}

	command := regexp.MustCompile(`kelp volume undelete (\S+) --id (\w+);`).FindStringSubmatch(w.admit(claim).Error())
	w.mu.Lock()
	asking := make(chan struct{}, 1)
	w.answered = func(string, string) { // the provisioner tries again after each job of the undelete
		select {
		case asking <- struct{}{}:
			if w.admit(claim) == nil {
				t.Error("the claim gets an empty volume during its undelete")
			}
			<-asking
		default:
		}
	}
	w.mu.Unlock()
	must(t, w.Undelete(t.Context(), planning.UndeleteRequest{Claim: command[1], ID: command[2]}, nil).Err)
	w.expect("data", "agent", "orders")
	w.expectRecreated(w.newLeaderOfRecreated(), "")
}

func TestWaitOutlastsLeaderWhileNodeIsSilent(t *testing.T) {
	w, claim := newWorldWithWaitingClaim(t)
	w.setDown("agent", true)
	expectError(t, w.admit(claim), "waits for its former data on node agent")
	must(t, w.StartEmpty(t.Context(), claim), w.admit(claim))
}

func TestSilentNodeDelaysOnlyClaimsWithKnownPredecessor(t *testing.T) {
	w := newWorld(t)
	w.install("agent", "orders", 9*24*time.Hour)()
	leader := w.newLeaderOfRecreated()
	w.expectRecreated(leader, "")
	w.setDown("agent", true)
	claim := w.applyAgain()
	must(t, w.admit(claim))
	expectError(t, w.Admit(t.Context(), claim, leader.known), "node agent does not respond")
}

func TestPurgeEndsWait(t *testing.T) {
	w, claim := newWorldWithWaitingClaim(t)
	must(t, w.Purge(t.Context(), w.expectTrash("deleted on agent: orders").Entries), w.admit(claim))
}

func TestDataThatClaimHasLetGoExpiresWithoutWarning(t *testing.T) {
	w, claim := newWorldWithWaitingClaim(t)
	claim.Annotations[copies.StartEmptyAnnotation] = "true"
	must(t, w.api.Tracker().Update(claimResource, claim, "shop"), w.admit(claim), w.api.Tracker().Delete(claimResource, "shop", "data"))
	w.install("server", "without the annotation", 0)
	w.expectRecreated(w.newLeaderOfRecreated(), "")
	w.expireTrash()
	w.expectTrash()

	w.expectRecreated(w.newLeaderOfRecreated(), "")
	if left, err := state.Get[map[string]any](t.Context(), w.Documents, volumes.AcceptedDocument); err != nil || len(left) > 0 {
		t.Errorf("the acceptance %v outlasts its data: %v", left, err)
	}
}

func TestImportFillsWaitingClaimAndIsNoTrial(t *testing.T) {
	w, claim := newWorldWithWaitingClaim(t)
	must(t, w.api.Tracker().Add(&storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "local-path"}, Provisioner: volumedir.Provisioner}))
	broken := func(context.Context, io.Writer, progress.Func) error { return io.ErrUnexpectedEOF }
	expectError(t, w.Import(t.Context(), planning.ImportRequest{Claim: "shop/data", Send: broken}, nil).Err, "EOF")
	w.settle()
	expectError(t, w.admit(claim), "waits for its former data")

	must(t, w.Import(t.Context(), w.importOf("imported", 1, nil), nil).Err)
	w.expect("data", "server", "imported")
	w.expectRecreated(w.newLeaderOfRecreated(), "")
	all, err := w.Volumes(t.Context())
	must(t, err)
	volumedir.SetCreated(all[0].PV, time.Now())
	if all[0].Shape().IsShortLived(time.Now()) {
		t.Error("imported data counts as a trial")
	}
}

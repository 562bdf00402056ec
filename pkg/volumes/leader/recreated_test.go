package leader

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/provision"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// install creates the claim shop/data as the provisioner did some time ago. It returns the function that deletes it.
func (w *world) install(node, content string, ago time.Duration) (prune func()) {
	ctx, api := w.t.Context(), w.api.CoreV1()
	dir := w.provision("data", node, content)
	claim, err := api.PersistentVolumeClaims("shop").Get(ctx, "data", metav1.GetOptions{})
	must(w.t, err)
	claim.CreationTimestamp = metav1.NewTime(time.Now().Add(-ago))
	_, err = api.PersistentVolumeClaims("shop").Update(ctx, claim, metav1.UpdateOptions{})
	must(w.t, err)
	pv, err := api.PersistentVolumes().Get(ctx, claim.Spec.VolumeName, metav1.GetOptions{})
	must(w.t, err)
	volumedir.SetCreated(pv, claim.CreationTimestamp.Time)
	_, err = api.PersistentVolumes().Update(ctx, pv, metav1.UpdateOptions{})
	must(w.t, err)
	return func() {
		w.removeObjects("data")
		must(w.t, volumedir.At(filepath.Dir(dir)).Discard(ctx, filepath.Base(dir), provision.OriginOf(pv)))
	}
}

// newLeaderOfRecreated returns the memory of a leader that has just been elected.
func (w *world) newLeaderOfRecreated() *recreatedClaims {
	return &recreatedClaims{controller: newController(w.Cluster, w.dir, fencing.Epoch{}), known: new(retention.Memory)}
}

// expectRecreated checks that a leader warns of shop/data with a text, or of nothing if that is empty. It returns
// the remedy.
func (w *world) expectRecreated(leader *recreatedClaims, want string) string {
	w.t.Helper()
	tracker := health.NewTracker("volumes")
	_, err := leader.report(tracker.Context(w.t.Context()))
	must(w.t, err)
	problems := tracker.Problems()
	if want == "" && len(problems) == 0 {
		return ""
	}
	if want == "" || len(problems) != 1 {
		w.t.Fatalf("the problems are %v, want %q", problems, want)
	}
	p := problems[0]
	if p.Code != health.VolumeRecreated || p.Severity != health.Warning || p.Object != "shop/data" || !strings.Contains(p.Cause, want) {
		w.t.Fatalf("the problem is %#v, want a warning with %q", p, want)
	}
	return p.Remedy
}

// expireTrash lets all entries reach the end of their usual time.
func (w *world) expireTrash() {
	for _, m := range w.machines {
		must(w.t, m.Sweeper(0).Sweep(w.t.Context()))
	}
}

func TestClaimThatComesBackEmptyKeepsItsDataUntilUndelete(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.lead(fencing.Epoch{})
	prune := w.install("agent", "orders", 9*24*time.Hour)
	w.backUp("first", 1)
	w.backUp("last", 1)
	prune()
	w.install("agent", "a trial", time.Hour)()
	w.expectRecreated(w.newLeaderOfRecreated(), "")
	w.expireTrash()
	w.expectTrash("deleted on agent: orders")

	w.install("server", "empty installation", 0)
	must(t, w.Forget(ctx, "first"))
	w.settle()
	must(t, w.Forget(ctx, "last"))
	w.settle()
	w.expireTrash()
	w.expectBackups("data", "last")
	entry := w.expectTrash("deleted on agent: orders").Entries[0].Entry
	if answer := w.askAsAgent(entry); answer != (answerOfFormat7{Recreated: true}) {
		t.Errorf("the server answers %+v, with which a node of format 7 must keep the entry unless its disk is full", answer)
	}

	leader := w.newLeaderOfRecreated()
	remedy := w.expectRecreated(leader, "in the trash of node agent")
	w.setDown("agent", true)
	w.expectRecreated(leader, "in the trash of node agent")
	w.expectRecreated(w.newLeaderOfRecreated(), "node agent does not respond, and its trash may contain newer data")
	w.expireTrash()
	w.setDown("agent", false)

	command := regexp.MustCompile(`kelp volume undelete (\S+) --id (\w+);`).FindStringSubmatch(remedy)
	if command == nil {
		t.Fatalf("the remedy is %q", remedy)
	}
	must(t, w.Undelete(ctx, planning.UndeleteRequest{Claim: command[1], ID: command[2]}, nil).Err)
	w.expect("data", "agent", "orders")
	w.expectRecreated(leader, "")
}

func TestUndeleteOfLaterDataLeavesWarning(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.lead(fencing.Epoch{})
	w.install("agent", "orders", 9*24*time.Hour)()
	w.install("agent", "second installation", 3*24*time.Hour)()
	w.install("agent", "third installation", 0)
	w.expireTrash()
	entries := w.expectTrash("deleted on agent: orders", "deleted on agent: second installation").Entries
	oldest := entries[0]
	if remedy := w.expectRecreated(w.newLeaderOfRecreated(), "all 2 former volumes"); !strings.Contains(remedy, entries[1].ID) {
		t.Errorf("the remedy %q does not propose the newest data", remedy)
	}

	must(t, w.Undelete(ctx, planning.UndeleteRequest{Claim: "shop/data"}, nil).Err)
	w.expect("data", "agent", "second installation")
	w.expectRecreated(w.newLeaderOfRecreated(), "in the trash of node agent")
	must(t, w.Undelete(ctx, planning.UndeleteRequest{Claim: "shop/data", ID: oldest.ID}, nil).Err)
	w.expect("data", "agent", "orders")
	w.expectRecreated(w.newLeaderOfRecreated(), "")
}

func TestBackupOfRecreatedClaimOutlastsItsEntry(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.lead(fencing.Epoch{})
	prune := w.install("agent", "orders", time.Hour)
	w.backUp("last", 1)
	prune()
	w.expireTrash()
	w.expectTrash()
	w.install("agent", "new", 0)
	w.backUp("new", 1)
	must(t, w.Forget(ctx, "last"))
	w.settle()

	remedy := w.expectRecreated(w.newLeaderOfRecreated(), "in the backup last")
	if !strings.Contains(remedy, "kelp volume restore shop/data --snapshot last;") {
		t.Fatalf("the remedy is %q", remedy)
	}
	must(t, w.Restore(ctx, planning.RestoreRequest{Claim: "shop/data", Snapshot: "last"}, nil).Err)
	w.expect("data", "agent", "orders")
	w.expectRecreated(w.newLeaderOfRecreated(), "")
}

func TestAcceptAndPurgeLetFormerDataExpire(t *testing.T) {
	for name, release := range map[string]func(*world){
		"accept": func(w *world) {
			found, err := w.FindCopies(w.t.Context(), volumes.Search{OnlyTrash: true})
			must(w.t, err, w.AcceptFormer(w.t.Context(), found.FormerVolumes()["shop/data"]))
		},
		"purge": func(w *world) {
			must(w.t, w.Purge(w.t.Context(), w.expectTrash("deleted on agent: orders").Entries))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.lead(fencing.Epoch{})
			prune := w.install("agent", "orders", time.Hour)
			w.backUp("last", 1)
			prune()
			w.install("agent", "new", 0)
			w.expectRecreated(w.newLeaderOfRecreated(), "in the trash")

			release(w)
			w.expectRecreated(w.newLeaderOfRecreated(), "")
			w.expireTrash()
			w.expectTrash()
			must(t, w.Forget(t.Context(), "last"))
			w.settle()
			w.expectBackups("data")
		})
	}
}

func TestShortLivedAndEmptyVolumesExpireWithoutWarning(t *testing.T) {
	w := newWorld(t)
	w.install("agent", "", 9*24*time.Hour)()
	w.install("agent", "a test", time.Hour)()
	w.install("agent", "the next test", 0)
	w.expectRecreated(w.newLeaderOfRecreated(), "")
	w.expireTrash()
	w.expectTrash()
}

package leader

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs/btrfstest"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// expectDivergedCopy checks the only entry in the trash of the server, and returns its ID.
func (w *world) expectDivergedCopy(content string) string {
	w.t.Helper()
	w.expectInTrashOfServer(volumedir.NodeLost, content)
	entries, err := volumedir.At(w.machines["server"].Paths.LocalStorage).Trash().ListDiverged()
	if len(entries) != 1 {
		w.t.Fatalf("the diverged copies are %+v: %v", entries, err)
	}
	return entries[0].ID
}

func TestCopyIsKeptIfPairEndsAfterDiskWentBack(t *testing.T) {
	w, dir := newPairWorld(t, "yesterday")
	goBack := btrfstest.Save(t, w.machines["agent"].Paths.LocalStorage)
	w.write(dir, "today")
	w.copyToStandby()
	goBack()
	w.annotate("shop/data", "")
	w.maintainPairs(fencing.Epoch{})
	w.expectDivergedCopy("today")
}

func TestOwnerChoosesDivergedCopyWithCommandOfEvent(t *testing.T) {
	w, dir := newPairWorld(t, "yesterday")
	goBack := btrfstest.Save(t, w.machines["agent"].Paths.LocalStorage)
	w.write(dir, "today")
	w.copyToStandby()
	goBack()
	expectError(t, w.workers["agent"].Sources.CopyNow(t.Context()), "writes that it lacks")
	must(t, w.workers["agent"].Sources.CopyNow(t.Context()))
	w.maintainPairs(fencing.Epoch{}, "shop/data")
	id := w.expectDivergedCopy("today")

	events, err := w.api.CoreV1().Events("shop").List(t.Context(), metav1.ListOptions{})
	must(t, err)
	givesCommand := func(e corev1.Event) bool {
		return strings.Contains(e.Message, "kelp volume undelete shop/data --id "+id)
	}
	if !slices.ContainsFunc(events.Items, givesCommand) {
		t.Errorf("the events are %+v", events.Items)
	}
	must(t, w.Undelete(t.Context(), planning.UndeleteRequest{Claim: "shop/data", ID: id}, nil).Err)
	w.expect("data", "server", "today")
}

package leader

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

// declareLost switches a machine off, and does to its Node what kelp node lost does.
func (w *world) declareLost(name string) {
	w.setDown(name, true)
	lost := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.NodeSpec{Taints: []corev1.Taint{machines.LostTaint}}}
	_, err := w.api.CoreV1().Nodes().Update(w.t.Context(), lost, metav1.UpdateOptions{})
	must(w.t, err)
}

func TestLostNodeKeepsDataOfRestoredVolumes(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "saved")
	w.provision("own", "server", "saved")
	w.backUp("first", 2)
	w.write(dir, "newer")
	w.provision("unsaved", "agent", "only")

	all, err := w.Rescues(t.Context(), func(string) bool { return false }, volumes.Search{})
	must(t, err, all["agent"][0].Err)
	expectError(t, all["agent"][1].Err, "no backup")
	expectError(t, all["server"][0].Err, "on server itself")

	w.declareLost("agent")
	plans, err := w.PlanRescue(t.Context(), planning.RescueRequest{Lost: "agent", Node: "server"})
	must(t, err)
	restore := func() error { return w.Rescue(t.Context(), slices.Clone(plans[:1]), nil)[0].Err }
	must(t, restore())
	w.write(w.expect("data", "server", "saved"), "changed")
	expectError(t, restore(), "no longer lost")
	w.expect("data", "server", "changed")

	w.setDown("agent", false)
	_, err = w.api.CoreV1().Nodes().Update(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "agent"}}, metav1.UpdateOptions{})
	must(t, err)
	for range 2 {
		must(t, w.SetAside(t.Context(), "agent", func(message string) { t.Log(message) }))
	}
	w.expect("unsaved", "agent", "only")
	if trash, err := w.ListTrash(t.Context()); err != nil || len(trash.Entries) != 1 || !trash.Entries[0].Expires.IsZero() {
		t.Fatalf("the trash is %+v: %v", trash, err)
	}
	must(t, w.Undelete(t.Context(), planning.UndeleteRequest{Claim: "shop/data"}, nil).Err)
	w.expect("data", "agent", "newer")
}

package leader

import (
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

var onAgent = map[string]string{volumedir.StaticAnnotation: "agent"}

// bindStatic creates the claim shop/NAME with the PersistentVolume NAME.example.
func (w *world) bindStatic(name string, source corev1.PersistentVolumeSource, ofVolume, ofClaim map[string]string) {
	claim := operation.Transfer{Claim: "shop/" + name, Volume: name + ".example", Shape: volumedir.Shape{Bytes: 1 << 20}}.NewClaim()
	claim.UID, claim.Annotations = uuid.NewUUID(), ofClaim
	must(w.t, w.api.Tracker().Add(claim), w.api.Tracker().Add(&corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: claim.Spec.VolumeName, Annotations: ofVolume},
		Spec:       corev1.PersistentVolumeSpec{ClaimRef: &corev1.ObjectReference{Namespace: "shop", Name: name, UID: claim.UID}, PersistentVolumeSource: source},
	}))
}

func hostPath(dir string) corev1.PersistentVolumeSource {
	return corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: dir}}
}

func TestStaticVolumeIsRestoredOnlyIntoEmptyDirectory(t *testing.T) {
	w, dir := newWorld(t), t.TempDir()
	w.lead(fencing.Epoch{})
	w.bindStatic("photos", hostPath(dir), onAgent, nil)
	w.write(dir, "old")
	must(t, os.Chmod(dir, 0o770|os.ModeSetgid))
	want := describe(t, dir)
	w.backUp("first", 1)

	w.write(dir, "new")
	expectError(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/photos"}, nil).Err, "is not empty")
	expectError(t, w.Move(t.Context(), "shop/photos", "server", nil).Err, "does not move static volumes")
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/photos", To: "shop/copy", Node: "server"}, nil).Err)
	w.expect("copy", "server", "old")
	expectContent(t, dir+"/file", "new")

	must(t, os.RemoveAll(dir))
	w.evict("agent")
	results, err := w.RestoreLost(t.Context(), planning.RescueRequest{}, nil)
	must(t, err, results[0].Err)
	if got := describe(t, dir); got != want {
		t.Errorf("the restored volume has\n%s\nwant\n%s", got, want)
	}
	pv, err := w.api.CoreV1().PersistentVolumes().Get(t.Context(), "photos.example", metav1.GetOptions{})
	if must(t, err); !volumedir.IsStatic(pv) || volumedir.NodeOf(pv) != "server" || volumedir.PathOf(pv) != dir {
		t.Errorf("the PersistentVolume is %v", pv)
	}
}

func TestListNamesEachClaimWithoutDataOrBackup(t *testing.T) {
	w, dir := newWorld(t), t.TempDir()
	w.lead(fencing.Epoch{})
	w.write(dir, "of the host")
	w.bindStatic("a", hostPath(dir), nil, onAgent) // a claim cannot include its volume
	w.bindStatic("b", corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: "disks.example"}}, onAgent, nil)
	w.bindStatic("c", hostPath(t.TempDir()), onAgent, nil)
	must(t, os.RemoveAll(w.provision("d", "agent", "")), w.api.Tracker().Add(runningPod("stray", "server", nil, "c")))
	w.backUp("first", 0)
	list, err := w.List(t.Context(), config.Snapshots{})
	must(t, err)
	w.Measure(t.Context(), list)
	for want, got := range map[string]string{
		"annotate pv a.example backup.kelp.io/node=": list[0].Omitted,
		"CSI driver disks.example":                   list[1].Omitted,
		"is missing or empty":                        list[2].Missing,
		"pod stray uses it on node server":           list[2].Unprotected,
		"its directory is missing":                   list[3].Missing,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}

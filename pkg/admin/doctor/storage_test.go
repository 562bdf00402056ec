package doctor

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestDirectoriesAreComparedWithPersistentVolumes(t *testing.T) {
	t.Parallel()
	const uid = "01234567-89ab-cdef-0123-456789abcdef"
	const dir = "/data/storage/pvc-" + uid + "_shop_db"
	lost := func(e *Evidence) { e.Storage[0].Volumes = nil }
	for name, c := range map[string]struct {
		change func(*Evidence)
		want   string
	}{
		"present":  {func(*Evidence) {}, ""},
		"missing":  {lost, "problem volumes the volume of PersistentVolumeClaim shop/db is missing on node main, so its pods do not start directory " + dir + " is missing"},
		"replaced": {func(e *Evidence) { e.Storage[0].Volumes[0].State = volumedir.Replaced }, "touch /data/storage/pvc-" + uid + ".volume"},
		"being deleted": {func(e *Evidence) {
			lost(e)
			e.Cluster.Volumes[0].Status.Phase = corev1.VolumeReleased
		}, ""},
		"of another provisioner": {func(e *Evidence) { e.Storage[0].Dir, e.Storage[0].Volumes = "/other/storage", nil }, ""},
		"no response":            {func(e *Evidence) { e.Storage[0] = Storage{Node: "main", Err: "timeout"} }, "unknown volumes the volumes on node main were not checked: timeout"},
		"no object":              {func(e *Evidence) { e.Cluster.Volumes = nil }, "warning volumes directory " + dir + " on node main has no PersistentVolume"},
		"objects not listed": {func(e *Evidence) {
			e.Cluster.Volumes, e.Cluster.Errs = nil, map[string]string{"persistentvolumes": "timeout"}
		}, ""},
		"being provisioned": {func(e *Evidence) {
			e.Cluster.Volumes = nil
			e.Cluster.Claims = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{UID: uid}, Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimPending}}}
		}, ""},
		"a path that is no volume": {func(e *Evidence) {
			e.Storage[0].Volumes = append(e.Storage[0].Volumes, volumedir.Volume{Path: "/etc", State: volumedir.Present})
		}, ""},
		"on an agent": {func(e *Evidence) {
			e.Server, e.Cluster.Volumes, e.Storage[0].Volumes[0].State = false, nil, volumedir.Missing
			source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "db"}}
			e.Cluster.Pods = []corev1.Pod{{
				ObjectMeta: metav1.ObjectMeta{Namespace: "shop"}, Spec: corev1.PodSpec{Volumes: []corev1.Volume{{VolumeSource: source}}}, Status: corev1.PodStatus{Phase: corev1.PodPending},
			}}
		}, "PersistentVolumeClaim shop/db is missing"},
	} {
		e := healthy()
		e.Storage = []Storage{{Node: "main", Inventory: volumedir.Inventory{Dir: "/data/storage", Volumes: []volumedir.Volume{{Path: dir, State: volumedir.Present}}}}}
		e.Cluster.Volumes = []corev1.PersistentVolume{{
			ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{volumedir.NodeAnnotation: "main"}},
			Spec: corev1.PersistentVolumeSpec{
				ClaimRef:               &corev1.ObjectReference{Namespace: "shop", Name: "db"},
				PersistentVolumeSource: corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: dir}},
			},
			Status: corev1.PersistentVolumeStatus{Phase: corev1.VolumeBound},
		}}
		c.change(&e)
		if found := checkStorage(e); (len(found) == 0) != (c.want == "") || len(found) > 1 || !strings.Contains(fmt.Sprint(found), c.want) {
			t.Errorf("%s: got %v, want %q", name, found, c.want)
		}
	}
}

package doctor

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/storage"
	"github.com/kelp-project/kelp/pkg/admin/checks/unused"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func checkStorage(e observe.Evidence) []issue.Issue {
	return append(issue.Group(storage.Check(e)), unused.CheckStrays(e)...)
}

func TestDirectoriesAreComparedWithPersistentVolumes(t *testing.T) {
	t.Parallel()
	const uid = "01234567-89ab-cdef-0123-456789abcdef"
	const dir = "/data/storage/pvc-" + uid + "_shop_db"
	lost := func(e *observe.Evidence) { e.Storage[0].Volumes = nil }
	for name, c := range map[string]struct {
		change func(*observe.Evidence)
		want   string
	}{
		"present": {func(*observe.Evidence) {}, ""},
		"missing": {lost, "problem volumes the volume of PersistentVolumeClaim shop/db is missing on node main, so its pods do not start directory " + dir + " is missing"},
		"replaced": {func(e *observe.Evidence) {
			e.Storage[0].Volumes[0].State = volumedir.Replaced
			e.Storage[0].Mounted = true
		}, "touch /data/storage/pvc-" + uid + ".volume"},
		"being deleted": {func(e *observe.Evidence) {
			lost(e)
			e.Cluster.Volumes[0].Status.Phase = corev1.VolumeReleased
		}, ""},
		"of another provisioner": {func(e *observe.Evidence) { e.Storage[0].Dir, e.Storage[0].Volumes = "/other/storage", nil }, ""},
		"no response":            {func(e *observe.Evidence) { e.Storage[0] = observe.Storage{Node: "main", Err: "timeout"} }, "unknown volumes the volumes on node main were not checked: timeout"},
		"no object":              {func(e *observe.Evidence) { e.Cluster.Volumes = nil }, "warning volumes directory " + dir + " on node main has no PersistentVolume"},
		"objects not listed": {func(e *observe.Evidence) {
			e.Cluster.Volumes, e.Cluster.Errs = nil, map[string]string{"persistentvolumes": "timeout"}
		}, ""},
		"being provisioned": {func(e *observe.Evidence) {
			e.Cluster.Volumes = nil
			e.Cluster.Claims = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{UID: uid}, Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimPending}}}
		}, ""},
		"a path that is no volume": {func(e *observe.Evidence) {
			e.Storage[0].Volumes = append(e.Storage[0].Volumes, volumedir.Volume{Path: "/etc", State: volumedir.Present})
		}, ""},
		"on an agent": {func(e *observe.Evidence) {
			e.Server, e.Cluster.Volumes, e.Storage[0].Volumes[0].State = false, nil, volumedir.Missing
			source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "db"}}
			e.Cluster.Pods = []corev1.Pod{{
				ObjectMeta: metav1.ObjectMeta{Namespace: "shop"}, Spec: corev1.PodSpec{Volumes: []corev1.Volume{{VolumeSource: source}}}, Status: corev1.PodStatus{Phase: corev1.PodPending},
			}}
		}, "PersistentVolumeClaim shop/db is missing"},
	} {
		e := healthy()
		e.Storage = []observe.Storage{{Node: "main", Inventory: volumedir.Inventory{Dir: "/data/storage", Volumes: []volumedir.Volume{{Path: dir, State: volumedir.Present}}}}}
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

func TestMissingVolumeOffersAnotherDirectoryOfItsClaim(t *testing.T) {
	t.Parallel()
	e := healthy()
	loseVolume(&e)
	ref := e.Cluster.Volumes[0].Spec.ClaimRef
	dir := e.Storage[0].Dir + "/pvc-29a42781-352f-4c6e-8212-65c78cc502a3_" + ref.Namespace + "_" + ref.Name
	e.Storage[0].Volumes = []volumedir.Volume{{Path: dir, State: volumedir.Present}, {Path: dir + "2", State: volumedir.Present}}
	e.Volumes.List = []volumelist.Status{{Claim: ref.Namespace + "/" + ref.Name, Searched: true}}
	got := fmt.Sprint(issue.Group(storage.Check(e)))
	if !strings.Contains(got, dir+": ") || strings.Contains(got, dir+"2") || strings.Contains(got, "delete the claim") {
		t.Errorf("got %s", got)
	}
}

func TestDoctorOffersNoWritesToBareMountPoint(t *testing.T) {
	t.Parallel()
	for _, mounted := range []bool{true, false} {
		e := healthy()
		loseVolume(&e)
		e.Storage[0].Mounted = mounted
		got := fmt.Sprint(issue.Group(storage.Check(e)))
		if strings.Contains(got, "mkdir") != mounted || strings.Contains(got, "touch") != mounted || !strings.Contains(got, "findmnt") {
			t.Errorf("mounted is %t: %s", mounted, got)
		}
	}
}

func TestDoctorOffersToDeleteOnlyWhatNothingCanMean(t *testing.T) {
	t.Parallel()
	const name = "pvc-01234567-89ab-cdef-0123-456789abcdef"
	const dir = "/new/storage/" + name + "_shop_db"
	withVolume := func(node string) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			pv := corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.PersistentVolumeStatus{Phase: corev1.VolumeBound}}
			pv.Spec.Local = &corev1.LocalVolumeSource{}
			pv.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "shop", Name: "db"}
			volumedir.Place(&pv, node, "/old/storage/"+name+"_shop_db")
			e.Cluster.Volumes = []corev1.PersistentVolume{pv}
		}
	}
	for what, c := range map[string]struct {
		change func(*observe.Evidence)
		want   string
	}{
		"nothing":                {func(*observe.Evidence) {}, "may be its only copy: on main: rm -rf"},
		"a moved data directory": {withVolume("main"), "leads to /old/storage/" + name + "_shop_db, and not to " + dir},
		"a volume elsewhere":     {withVolume("other"), "on another node"},
		"unlisted claims":        {func(e *observe.Evidence) { e.Cluster.Errs = map[string]string{"persistentvolumeclaims": "timeout"} }, "may still need it"},
		"a claim": {func(e *observe.Evidence) {
			e.Cluster.Claims = []corev1.PersistentVolumeClaim{{Spec: corev1.PersistentVolumeClaimSpec{VolumeName: name}}}
		}, "may still need it"},
		"a host path": {func(e *observe.Evidence) {
			source := corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: dir + "/dumps"}}
			e.Cluster.Pods = []corev1.Pod{{Spec: corev1.PodSpec{NodeName: "main", Volumes: []corev1.Volume{{VolumeSource: source}}}}}
		}, "may still need it"},
	} {
		e := healthy()
		e.Storage = []observe.Storage{{Node: "main", Inventory: volumedir.Inventory{Dir: "/new/storage", Volumes: []volumedir.Volume{{Path: dir, State: volumedir.Present}}}}}
		c.change(&e)
		got := fmt.Sprint(checkStorage(e))
		if !strings.Contains(got, c.want) || strings.Contains(got, "rm -rf") != (what == "nothing") {
			t.Errorf("with %s: %s", what, got)
		}
	}
}

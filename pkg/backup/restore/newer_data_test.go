package restore

import (
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const volumeName = "pvc-00000000-0000-0000-0000-000000000001"

// application returns a pod with a local volume, by their keys.
func application(image string) map[string]runtime.Object {
	kind := func(name string) metav1.TypeMeta { return metav1.TypeMeta{APIVersion: "v1", Kind: name} }
	pod := &corev1.Pod{TypeMeta: kind("Pod")}
	pod.Spec.Volumes = []corev1.Volume{{Name: "d"}}
	pod.Spec.Volumes[0].PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}
	pod.Spec.Containers = []corev1.Container{{Image: image, VolumeMounts: []corev1.VolumeMount{{Name: "d"}}}}
	pv := &corev1.PersistentVolume{TypeMeta: kind("PersistentVolume"), ObjectMeta: metav1.ObjectMeta{Name: volumeName}}
	pv.Annotations = map[string]string{volumedir.NodeAnnotation: "one"}
	pv.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "shop", Name: "data"}
	pv.Spec.Local = &corev1.LocalVolumeSource{Path: "/missing/" + volumeName + "_shop_data"}
	claim := &corev1.PersistentVolumeClaim{TypeMeta: kind("PersistentVolumeClaim"), Spec: corev1.PersistentVolumeClaimSpec{VolumeName: pv.Name}}
	return map[string]runtime.Object{podsKey + "shop/app": pod, volumesKey + pv.Name: pv, "/registry/persistentvolumeclaims/shop/data": claim}
}

// momentWith returns the application, with backups in sets whose names are letters in the order of time.
func momentWith(t *testing.T, image, sets string) moment {
	t.Helper()
	var data records.Data
	for key, object := range application(image) {
		value, err := encodeObject(object)
		if err != nil {
			t.Fatal(err)
		}
		data.Keys = append(data.Keys, &mvccpb.KeyValue{Key: []byte(key), Value: value})
	}
	m, err := readMoment(data.All(), func(string) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	r := repository.Record{Volume: volumeName}
	for _, set := range sets {
		r.Backups = append(r.Backups, repository.Backup{Set: string(set), ID: string(set), Time: noon.Add(time.Duration(set) * time.Hour)})
	}
	m.repositories["r"] = r
	return m
}

func TestRestoreStopsOnlyIfTheDataStaysNewer(t *testing.T) {
	t.Parallel()
	const goesOn, asks, cannotGoBack = "goes on", "asks", "cannot go back"
	for name, c := range map[string]struct {
		plan    dataPlan
		missing bool
		sets    [3]string // in the snapshot, a later one with the same image, and one after the update
		want    string
	}{
		"volume exists":                  {dataPlan{set: "a"}, false, [3]string{"a", "a", "a"}, asks},
		"it exists, prefers backups":     {dataPlan{set: "a", onlyBackups: true}, false, [3]string{"a", "a", "a"}, asks},
		"rollback":                       {dataPlan{set: "a", rollBack: true}, false, [3]string{"a", "a", "ab"}, goesOn},
		"rollback to an earlier backup":  {dataPlan{rollBack: true}, false, [3]string{"a", "a", "ab"}, goesOn},
		"rollback without a backup":      {dataPlan{rollBack: true}, false, [3]string{"", "", "b"}, cannotGoBack},
		"the set lacks the volume":       {dataPlan{set: "b", rollBack: true}, false, [3]string{"a", "a", "a"}, cannotGoBack},
		"the backup was pruned":          {dataPlan{rollBack: true}, false, [3]string{"a", "ab", "bc"}, cannotGoBack},
		"missing, perhaps in the trash":  {dataPlan{set: "a"}, true, [3]string{"a", "a", "a"}, asks},
		"missing, gets its own backup":   {dataPlan{set: "a", onlyBackups: true}, true, [3]string{"a", "a", "a"}, goesOn},
		"new machine, backup before":     {dataPlan{set: "a", alone: true}, true, [3]string{"a", "ab", "ab"}, goesOn},
		"new machine, backup afterwards": {dataPlan{set: "a", alone: true}, true, [3]string{"a", "ab", "abc"}, asks},
	} {
		p := c.plan
		p.saved = momentWith(t, "app:1", c.sets[0])
		p.later = []moment{momentWith(t, "app:2", c.sets[2]), momentWith(t, "app:1", c.sets[1])}
		p.missing = func(*corev1.PersistentVolume) bool { return c.missing }
		got := goesOn
		if refusal := p.check(); refusal != nil && refusal.CanGoBack() {
			got = asks
		} else if refusal != nil {
			got = cannotGoBack
		}
		if got != c.want {
			t.Errorf("%s: the restore %s, want %q", name, got, c.want)
		}
	}
}

func TestOnlyLaterDataOfTheSameClusterFollows(t *testing.T) {
	t.Parallel()
	first := fencing.Epoch{}.Next("restore", "one", noon)
	saved := position{"own", first, 100}
	for name, c := range map[string]struct {
		position
		want bool
	}{
		"more writes":     {position{"own", first, 101}, true},
		"outdated":        {position{"own", first, 99}, false},
		"after a reset":   {position{"own", first.Next("reset", "two", noon), 99}, true},
		"before that":     {position{"own", fencing.Epoch{}, 101}, false},
		"another cluster": {position{"other", first, 101}, false},
		"a drill":         {position{"own", fencing.Epoch{ID: "copy", Past: []string{first.ID}, Drill: &fencing.Drill{}}, 101}, false},
	} {
		if got := c.follows(saved); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

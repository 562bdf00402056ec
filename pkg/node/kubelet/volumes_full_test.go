package kubelet

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/kubernetes/pkg/volume"
	"k8s.io/kubernetes/pkg/volume/hostpath"
)

func TestHeldPodGetsItsMountButStartsNoContainer(t *testing.T) {
	t.Parallel()
	isAdmitted, asked := false, 0
	waits := newVolumeWaits(func(context.Context, string, *corev1.PersistentVolume) (bool, error) { return true, nil }, &writers{}, t.TempDir())
	waits.admitWriter = func(*corev1.PersistentVolume, *corev1.Pod) bool {
		asked++
		return isAdmitted
	}
	plugins := hostpath.ProbeVolumePlugins(volume.VolumeConfig{})
	if err := guardVolumes(t.Context(), plugins, waits); err != nil {
		t.Fatal(err)
	}
	if err := plugins[0].Init(plainHost{}); err != nil {
		t.Fatal(err)
	}
	pv := &corev1.PersistentVolume{}
	pv.Spec.HostPath = &corev1.HostPathVolumeSource{Path: t.TempDir()}
	mounter, err := plugins[0].NewMounter(volume.NewSpecFromPersistentVolume(pv, false), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "web"}})
	if err != nil || asked == 0 {
		t.Fatalf("the mount has asked %d times: %v", asked, err)
	}
	if path := mounter.GetPath(); path != "" {
		t.Errorf("a held pod gets %s", path)
	}
	isAdmitted = true
	if mounter.GetPath() != pv.Spec.HostPath.Path {
		t.Error("the pod is still held")
	}
}

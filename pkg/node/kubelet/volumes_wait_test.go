package kubelet

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/kubernetes/pkg/volume"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestMountWaitsForHeldVolumeInsteadOfBackingOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := t.TempDir()
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "db", UID: "uid"}}
		podDir := filepath.Join(root, "pods", "uid")
		if err := os.MkdirAll(podDir, 0o700); err != nil {
			t.Fatal(err)
		}
		refusals := 100
		waits := newVolumeWaits(func(context.Context, string, *corev1.PersistentVolume) (bool, error) {
			if refusals == 0 {
				return true, nil
			}
			refusals--
			return true, volumedir.Refusal{Cause: errors.New("held")}
		}, &writers{}, root)
		spec := volume.NewSpecFromPersistentVolume(&corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "data"}}, false)
		if _, err := waits.admit(t.Context(), spec, pod); err == nil {
			t.Fatal("the first attempt gives the pod no event")
		}
		if _, err := waits.admit(t.Context(), spec, pod); err != nil {
			t.Fatalf("the second attempt has not waited: %v", err)
		}

		refusals = 100
		if err := os.Remove(podDir); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if _, err := waits.admit(t.Context(), spec, pod); err == nil {
				t.Fatal("a deleted pod keeps others from the volume")
			}
		}
	})
}

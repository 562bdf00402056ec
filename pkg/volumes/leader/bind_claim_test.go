package leader

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
)

func TestLostClaimIsChangedUntilItIsBound(t *testing.T) {
	t.Parallel()
	kube := fake.NewClientset(&corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "data"},
		Spec:       corev1.PersistentVolumeClaimSpec{AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}},
		Status:     corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimLost},
	})
	changes := 0
	kube.PrependReactor("update", "persistentvolumeclaims", func(a clienttesting.Action) (bool, runtime.Object, error) {
		status := &a.(clienttesting.UpdateAction).GetObject().(*corev1.PersistentVolumeClaim).Status
		changes += len(status.AccessModes)
		if changes == 2 {
			status.Phase = corev1.ClaimBound
		} else {
			status.AccessModes = nil // the controller has not seen the volume yet
		}
		return false, nil, nil
	})
	wakeClaim(t.Context(), kube, "shop/data")
	if changes != 2 {
		t.Errorf("the claim was changed %d times, want 2", changes)
	}
}

package leader

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

func TestEndedPodOfDeadNodeMakesWayForItsSuccessor(t *testing.T) {
	t.Parallel()
	ended := func(name string, deleted *metav1.Time) *corev1.Pod {
		claim := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, DeletionTimestamp: deleted},
			Spec:       corev1.PodSpec{NodeName: "dead", Volumes: []corev1.Volume{{VolumeSource: claim}}},
			Status:     corev1.PodStatus{Phase: corev1.PodSucceeded},
		}
	}
	kube := fake.NewClientset(ended("db-0", new(metav1.Now())), ended("job", nil))
	kube.PrependReactor("delete", "pods", func(a clienttesting.Action) (bool, runtime.Object, error) {
		waitsForKubelet := a.(clienttesting.DeleteAction).GetDeleteOptions().GracePeriodSeconds == nil
		return waitsForKubelet, nil, nil
	})
	m := &mover{c: &controller{Cluster: &volumes.Cluster{Kube: kube}}, Transfer: operation.Transfer{Claim: "shop/data"}}
	if err := m.deletePods(t.Context(), func(*corev1.Pod) bool { return true }); err != nil {
		t.Fatal(err)
	}
	left, err := kube.CoreV1().Pods("shop").List(t.Context(), metav1.ListOptions{})
	if err != nil || len(left.Items) != 1 || left.Items[0].Name != "job" {
		t.Errorf("these pods are left: %+v, %v", left, err)
	}
}

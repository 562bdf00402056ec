package rotation

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
)

func TestPodsThatMayKeepAnOldTokenAreNamed(t *testing.T) {
	t.Parallel()
	rotated := time.Now()
	pod := func(namespace, account string) *corev1.Pod {
		token := &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{}}}}
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: account},
			Spec:       corev1.PodSpec{ServiceAccountName: account, Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{Projected: token}}}},
			Status:     corev1.PodStatus{Phase: corev1.PodRunning, StartTime: &metav1.Time{Time: rotated.Add(-time.Hour)}},
		}
	}
	newer, ended, unscheduled, tokenless := pod("a", "newer"), pod("a", "ended"), pod("a", "unscheduled"), pod("a", "tokenless")
	newer.Status.StartTime.Time = rotated.Add(time.Second)
	ended.Status.Phase = corev1.PodSucceeded
	unscheduled.Status.StartTime = nil
	tokenless.Spec.Volumes = nil
	binding := &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Namespace: "bound", Name: "edit"},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Name: "default"}},
	}
	client := fake.NewClientset(newer, ended, unscheduled, tokenless, binding,
		pod("kube-system", "multus"), pod("kube-system", "coredns"), pod("a", "default"), pod("bound", "default"))
	got, err := podsWithOldTokens(t.Context(), client, rotated)
	if want := []string{"bound/default", "kube-system/multus"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

package together

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

func podWith(phase corev1.PodPhase, claims ...string) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "n"}, Status: corev1.PodStatus{Phase: phase}}
	for _, name := range claims {
		source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name}}
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{VolumeSource: source})
	}
	return pod
}

func TestClaimsAreGroupedByPodsAndTemplates(t *testing.T) {
	t.Parallel()
	scaledDown := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "n", Name: "db"}}
	scaledDown.Spec.VolumeClaimTemplates = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "data"}}, {ObjectMeta: metav1.ObjectMeta{Name: "wal"}}}
	groups := Find([]runtime.Object{
		scaledDown,
		podWith(corev1.PodRunning, "a", "b", "nfs"),
		podWith(corev1.PodPending, "c", "b"),
		podWith(corev1.PodRunning, "d", "d", "nfs"),
		podWith(corev1.PodSucceeded, "a", "d"),
	}, strings.Fields("n/a n/b n/c n/d n/data-db-0 n/wal-db-0 n/data-db-1 n/wal-db-1 n/data-db-old-1"))
	for claim, want := range map[string]string{"n/a": "n/a n/b n/c", "n/d": "", "n/wal-db-1": "n/data-db-1 n/wal-db-1"} {
		if got := strings.Join(groups.With(claim), " "); got != want {
			t.Errorf("the group of %s is %q, want %q", claim, got, want)
		}
	}
}

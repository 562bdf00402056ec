package kubelet

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestOnlyPodsThatStartOrStopAreAwaited(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		phase     corev1.PodPhase
		deleted   *metav1.Time
		isAwaited bool
	}{{corev1.PodPending, nil, true}, {corev1.PodRunning, &metav1.Time{}, true}, {corev1.PodRunning, nil, false}} {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: c.deleted}, Status: corev1.PodStatus{Phase: c.phase}}
		isAwaited := false
		response := awaitedPods(func() { isAwaited = true }).ShouldEvict(pod)
		if response.Evict || isAwaited != c.isAwaited {
			t.Errorf("%+v: awaited is %t, and the response is %+v", c, isAwaited, response)
		}
	}
}

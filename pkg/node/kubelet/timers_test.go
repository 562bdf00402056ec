package kubelet

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubetypes "k8s.io/kubernetes/pkg/kubelet/types"
)

func TestOnlyPodsThatStartOrStopAreAwaited(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		started   *metav1.Time
		deleted   *metav1.Time
		isAwaited bool
	}{{nil, nil, true}, {&metav1.Time{}, &metav1.Time{}, true}, {&metav1.Time{}, nil, false}} {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: c.deleted}, Status: corev1.PodStatus{Phase: corev1.PodPending, StartTime: c.started}}
		isAwaited := false
		response := awaitedPods(func() { isAwaited = true }).ShouldEvict(pod)
		if response.Evict || isAwaited != c.isAwaited {
			t.Errorf("%+v: awaited is %t, and the response is %+v", c, isAwaited, response)
		}
	}
}

func TestStaticPodIsNotAwaitedAtEachSync(t *testing.T) {
	t.Parallel()
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{kubetypes.ConfigSourceAnnotationKey: kubetypes.FileSource}}}
	awaitedPods(func() { t.Error("the pod is awaited") }).ShouldEvict(pod)
}

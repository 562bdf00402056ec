package kubelet

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/kubernetes/pkg/kubelet/lifecycle"
	kubetypes "k8s.io/kubernetes/pkg/kubelet/types"
)

// awaitedPods is called for each pod that starts or stops. The kubelet then passes several loops of 100 ms, while the
// process looks idle. If their timers are late, the volumes miss a check, and the pod waits 300 ms for the next.
type awaitedPods func()

// ShouldEvict implements lifecycle.PodSyncHandler, which the kubelet calls before it works on a pod.
func (expectWork awaitedPods) ShouldEvict(pod *corev1.Pod) lifecycle.ShouldEvictResponse {
	// A pod that cannot start stays Pending, and is tried again and again. A static pod never gets a status here.
	isNew := pod.Status.StartTime == nil && !kubetypes.IsStaticPod(pod)
	if isNew || pod.DeletionTimestamp != nil {
		expectWork()
	}
	return lifecycle.ShouldEvictResponse{}
}

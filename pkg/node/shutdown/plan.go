package shutdown

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
)

// plan says what the kubelet may report during a shutdown.
type plan struct {
	// alone is set on the only node. Its Node stays Ready, so that no taint delays pods after the boot.
	alone bool
	// ending are the pods that do not start again.
	ending sets.Set[types.UID]
}

func planFor(pods []*corev1.Pod, alone bool) *plan {
	p := &plan{alone: alone, ending: sets.New[types.UID]()}
	for _, pod := range pods {
		if ends(pod, alone) {
			p.ending.Insert(pod.UID)
		}
	}
	return p
}

// ends reports whether a shutdown ends a pod for good. A StatefulSet can replace its pod only if the
// kubelet confirms the end, and the machine may stay off.
func ends(pod *corev1.Pod, alone bool) bool {
	if pod.DeletionTimestamp != nil || pod.Spec.RestartPolicy == corev1.RestartPolicyNever {
		return true
	}
	owner := metav1.GetControllerOf(pod)
	return !alone && owner != nil && owner.Kind == "StatefulSet"
}

// admits reports whether a patch of a pod's status is stored. All but the last one of a pod could put
// it back into its Services.
func (p *plan) admits(patch []byte) bool {
	var pod corev1.Pod
	return json.Unmarshal(patch, &pod) == nil && p.ending.Has(pod.UID) && podutil.IsPodTerminal(&pod)
}

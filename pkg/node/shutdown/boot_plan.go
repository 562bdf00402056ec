package shutdown

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
)

// bootPlan orders the pods that are older than this run of the kubelet.
type bootPlan struct {
	// services are DNS and the gateway, and first has one replica of each other workload.
	services, first []*corev1.Pod
	// early get their sandboxes while the services start. later wait until the first ones are ready.
	early, later sets.Set[types.UID]
}

func isSystem(namespace string) bool {
	return namespace == metav1.NamespaceSystem || namespace == "kelp-gateway"
}

func bootPlanFor(pods []*corev1.Pod, kubeletStart time.Time) bootPlan {
	p := bootPlan{early: sets.New[types.UID](), later: sets.New[types.UID]()}
	workloads := sets.New[types.UID]()
	for _, pod := range pods {
		workload := pod.UID
		if owner := metav1.GetControllerOf(pod); owner != nil {
			workload = owner.UID
		}
		switch {
		case pod.DeletionTimestamp != nil || podutil.IsPodTerminal(pod) || pod.CreationTimestamp.After(kubeletStart):
		case lingers(pod.Namespace, pod.Spec.Containers[0].Name):
			p.services = append(p.services, pod)
		case workloads.Has(workload):
			p.later.Insert(pod.UID)
		case !isSystem(pod.Namespace):
			workloads.Insert(workload)
			p.first = append(p.first, pod)
			if !slices.ContainsFunc(pod.Spec.Volumes, mayBeFenced) {
				p.early.Insert(pod.UID)
			}
		}
	}
	return p
}

// mayBeFenced reports whether kelp may check the lease of a volume. That happens before the point at which
// a container can wait, and must not be seconds old when it starts.
func mayBeFenced(v corev1.Volume) bool {
	return v.PersistentVolumeClaim != nil || v.Ephemeral != nil || v.HostPath != nil
}

package scheduling

import (
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// checkOrder returns why a StatefulSet would not create a pod again. By default, it does so only while all
// pods with lower numbers are ready.
func (s *Simulation) checkOrder(u User) standby.Misfit {
	if u.owner == nil {
		return standby.Misfit{}
	}
	set, ok := u.owner.Object.(*appsv1.StatefulSet)
	if !ok || set.Spec.PodManagementPolicy == appsv1.ParallelPodManagement {
		return standby.Misfit{}
	}
	first := int(ptr.Deref(set.Spec.Ordinals, appsv1.StatefulSetOrdinals{}).Start)
	own, err := strconv.Atoi(strings.TrimPrefix(u.Pod.Name, set.Name+"-"))
	if err != nil || own-first >= int(ptr.Deref(set.Spec.Replicas, 1)) {
		return standby.Misfit{} // it is not wanted at the moment
	}
	for i := first; i < own; i++ {
		name := set.Name + "-" + strconv.Itoa(i)
		if !s.wouldBeReady(set.Namespace, name) {
			return standby.Misfit{Cause: "its StatefulSet would wait for pod " + name + ", because its podManagementPolicy is OrderedReady"}
		}
	}
	return standby.Misfit{}
}

// wouldBeReady reports whether a pod has moved, or is ready on a node that remains.
func (s *Simulation) wouldBeReady(namespace, name string) bool {
	matches := func(pod *corev1.Pod) bool { return pod.Namespace == namespace && pod.Name == name }
	if i := slices.IndexFunc(s.pods, matches); i >= 0 {
		return s.pods[i].Spec.NodeName != s.lost && podutil.IsPodReady(s.pods[i])
	}
	return slices.ContainsFunc(s.moved, matches)
}

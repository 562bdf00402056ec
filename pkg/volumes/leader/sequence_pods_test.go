package leader

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/uuid"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/utils/ptr"
)

var podResource = corev1.SchemeGroupVersion.WithResource("pods")

// podOf returns the pod of a claim, or nil. As in a StatefulSet, it is replaced only when it is gone.
func (s *site) podOf(claim string) *corev1.Pod {
	space, name, _ := strings.Cut(claim, "/")
	found, _ := s.api.Tracker().Get(podResource, space, name) // it may not exist
	pod, _ := found.(*corev1.Pod)
	return pod
}

// keepPodOfDeadNode leaves a deleted pod terminating while no kubelet can confirm its end.
func (s *site) keepPodOfDeadNode(a clienttesting.Action) (bool, runtime.Object, error) {
	request := a.(clienttesting.DeleteActionImpl)
	pod := s.podOf(request.Namespace + "/" + request.Name)
	isForced := ptr.Deref(request.DeleteOptions.GracePeriodSeconds, 1) == 0
	if pod == nil || isForced || s.isUp(pod.Spec.NodeName) {
		return false, nil, nil
	}
	pod.DeletionTimestamp = ptr.To(metav1.Now())
	return true, nil, s.api.Tracker().Update(podResource, pod, pod.Namespace)
}

// runPods does the work of the controllers, the scheduler and the kubelets.
func (s *site) runPods() {
	for _, claim := range sequenceClaims {
		v, exists := s.volumeOf(claim)
		if pod := s.podOf(claim); pod != nil {
			isWanted := exists && pod.DeletionTimestamp == nil && pod.Spec.NodeName == v.Node()
			mayEnd := s.isUp(pod.Spec.NodeName) || s.evicted[pod.Spec.NodeName]
			if isWanted || !mayEnd {
				continue
			}
			_ = s.api.Tracker().Delete(podResource, pod.Namespace, pod.Name) // the leader can be faster
		}
		if !exists || !s.takesPods(v.Node()) {
			continue
		}
		pod := runningPod(v.Claim.Name, v.Node(), nil, v.Claim.Name)
		pod.Namespace = v.Claim.Namespace
		pod.UID = uuid.NewUUID()
		pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: pod.Name, Controller: ptr.To(true)}}
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionTrue}}
		must(s.t, s.api.Tracker().Add(pod))
	}
}

func (s *site) takesPods(name string) bool {
	n, err := s.api.CoreV1().Nodes().Get(s.t.Context(), name, metav1.GetOptions{})
	return err == nil && s.isUp(name) && !n.Spec.Unschedulable
}

// podRuns reports whether the pod of a claim is on the node of its volume, and may mount that.
func (s *site) podRuns(claim string) bool {
	pod := s.podOf(claim)
	dir, found := s.mounted()[claim]
	if pod == nil || !found || !s.claimsOn(pod.Spec.NodeName)(claim) {
		return false
	}
	return s.workerOf(pod.Spec.NodeName).Sources.CheckMount(dir) == nil
}

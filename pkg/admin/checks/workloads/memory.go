package workloads

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// oomKilled is the reason of a container that the kernel has killed for lack of memory.
const oomKilled = "OOMKilled"

// memoryCause returns whose memory was used up when a container was killed, and what to do. The kubelet
// reports the same reason for the limit of a container, that of its pod, and the memory of the node.
func memoryCause(e observe.Evidence, p *corev1.Pod, s corev1.ContainerStatus, killed time.Time) (cause, next string) {
	const findUser = "see what uses the memory, then set limits or add memory: kelp kubectl top pods -A --sort-by=memory"
	limit, ofPod := memoryLimit(p, s)
	ofNode := "OOMKilled: node " + p.Spec.NodeName + " ran out of memory for pods"
	switch {
	case limit.IsZero():
		return ofNode + "; the container has no limit", findUser
	case exceedsNode(e, p, limit):
		return ofNode + "; the limit of " + limit.String() + " is more than the node has for them", findUser
	case nodeLackedMemory(e, p.Spec.NodeName, killed):
		return ofNode + " at that time, so the container may have been below the limit of " + limit.String(), findUser
	}
	cause = "OOMKilled: it used more memory than its limit of " + limit.String()
	next = "raise resources.limits.memory, or let the application use less"
	if ofPod {
		cause = "OOMKilled: the containers used more memory than the pod's limit of " + limit.String()
		next = "raise resources.limits.memory of the pod"
	}
	if limitsFit(e, p.Spec.NodeName) {
		return cause, next
	}
	// No event tells when all pods together reach the memory that the node has for them.
	return cause + ", unless node " + p.Spec.NodeName + " ran out of memory for pods", "if the node has memory to spare, " + next
}

// exceedsNode reports whether a limit is more than the node of a pod has for all pods.
func exceedsNode(e observe.Evidence, p *corev1.Pod, limit *resource.Quantity) bool {
	return slices.ContainsFunc(e.Cluster.Nodes, func(n corev1.Node) bool {
		has := n.Status.Allocatable.Memory()
		return n.Name == p.Spec.NodeName && !has.IsZero() && has.Cmp(*limit) < 0
	})
}

// limitsFit reports whether the limits of the pods on a node keep them from using up its memory.
func limitsFit(e observe.Evidence, node string) bool {
	var sum int64
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		if p.Spec.NodeName != node {
			continue
		}
		for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
			limit, _ := memoryLimit(p, corev1.ContainerStatus{Name: c.Name})
			if limit.IsZero() {
				return false
			}
			sum += limit.Value()
		}
	}
	return slices.ContainsFunc(e.Cluster.Nodes, func(n corev1.Node) bool {
		return n.Name == node && sum <= n.Status.Allocatable.Memory().Value()
	})
}

// memoryLimit returns the limit of a container, or else that of its pod. It is zero without either.
func memoryLimit(p *corev1.Pod, s corev1.ContainerStatus) (limit *resource.Quantity, ofPod bool) {
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		if c.Name != s.Name || c.Resources.Limits.Memory().IsZero() {
			continue
		}
		if s.Resources != nil && !s.Resources.Limits.Memory().IsZero() { // it differs during a resize
			return s.Resources.Limits.Memory(), false
		}
		return c.Resources.Limits.Memory(), false
	}
	if p.Spec.Resources != nil {
		return p.Spec.Resources.Limits.Memory(), true
	}
	return &resource.Quantity{}, false
}

// nodeLackedMemory reports whether the kubelet has said so within a minute of a time.
func nodeLackedMemory(e observe.Evidence, node string, at time.Time) bool {
	return observe.NewestEvent(e, "Node", &metav1.ObjectMeta{Name: node}, func(v *corev1.Event) bool {
		evictsForMemory := v.Reason == "EvictionThresholdMet" && strings.Contains(v.Message, "memory")
		ofMemory := v.Reason == "SystemOOM" || evictsForMemory
		return ofMemory && inOwnNamespace(v) && observe.EventTime(v).Sub(at).Abs() < time.Minute
	}) != ""
}

// whyKilled returns why the node has ended a pod that is not restarted, or "". Its log does not say that.
func whyKilled(e observe.Evidence, p *corev1.Pod) string {
	if ruleOf[p.Status.Reason].treatment == endsPod {
		return p.Status.Reason + ": " + p.Status.Message
	}
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if t := s.State.Terminated; observe.EndedForMemory(t) {
			cause, _ := memoryCause(e, p, s, t.FinishedAt.Time)
			return "container " + s.Name + " was " + cause
		}
	}
	return ""
}

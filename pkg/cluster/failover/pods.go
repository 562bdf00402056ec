package failover

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/utils/ptr"
)

// Reason says why a pod is not replaced. It continues a sentence that starts with "the pod".
type Reason string

// The reasons.
const (
	Ended         Reason = "has finished or is terminating"
	NoReplicaSet  Reason = "does not belong to a ReplicaSet"
	OwnerGone     Reason = "belongs to a deleted workload"
	Recreates     Reason = "belongs to a Deployment with the strategy Recreate"
	HasVolume     Reason = "has a volume that attaches or holds data"
	HasDevice     Reason = "has a resource claim"
	HasToleration Reason = "has its own toleration for unreachable nodes"
	NoOtherNode   Reason = "cannot run on another node"
)

// defaultTolerationSeconds is what admission gives to pods without a toleration of their own.
const defaultTolerationSeconds = 300

// Owners are the controller of a pod, and the controller of that. Each is nil if it does not exist.
type Owners struct {
	ReplicaSet *appsv1.ReplicaSet
	Deployment *appsv1.Deployment
}

// WhyPodStays returns why a pod is not replaced when its node dies, or "" if it is. The nodes are the
// candidates for the replacement, and may include the pod's own.
func WhyPodStays(pod *corev1.Pod, owners Owners, nodes []*corev1.Node) Reason {
	set, deployment := owners.ReplicaSet, owners.Deployment
	switch {
	case pod.DeletionTimestamp != nil, podutil.IsPodTerminal(pod):
		return Ended
	case controllerName(pod, "ReplicaSet") == "":
		return NoReplicaSet
	case !owners.control(pod):
		return OwnerGone
	case deployment != nil && deployment.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType:
		return Recreates
	case slices.ContainsFunc(pod.Spec.Volumes, holdsData):
		return HasVolume
	case len(pod.Spec.ResourceClaims) > 0:
		return HasDevice
	case slices.ContainsFunc(set.Spec.Template.Spec.Tolerations, toleratesUnreachable), slices.ContainsFunc(pod.Spec.Tolerations, isOwnToleration):
		return HasToleration
	case set.Spec.Template.Spec.NodeName != "", !slices.ContainsFunc(nodes, func(n *corev1.Node) bool { return couldTake(n, pod) }):
		return NoOtherNode
	}
	return ""
}

// controllerName returns the name of an object's controller, or "" if that is not of a kind in apps/v1.
func controllerName(o metav1.Object, kind string) string {
	ref := metav1.GetControllerOf(o)
	if ref == nil || ref.Kind != kind || ref.APIVersion != appsv1.SchemeGroupVersion.String() {
		return ""
	}
	return ref.Name
}

// control reports whether the owners are those of a pod, and would create another one.
func (o Owners) control(pod *corev1.Pod) bool {
	if o.ReplicaSet == nil || o.ReplicaSet.DeletionTimestamp != nil || !metav1.IsControlledBy(pod, o.ReplicaSet) {
		return false
	}
	if controllerName(o.ReplicaSet, "Deployment") == "" {
		return true
	}
	return o.Deployment != nil && metav1.IsControlledBy(o.ReplicaSet, o.Deployment)
}

// holdsData is true for all but the types that are known to be harmless.
func holdsData(v corev1.Volume) bool {
	harmless := v.EmptyDir != nil || v.ConfigMap != nil || v.Secret != nil || v.Projected != nil || v.DownwardAPI != nil || v.Image != nil
	return !harmless
}

// toleratesUnreachable also counts the effect NoSchedule, with which a replacement could get the dead node.
func toleratesUnreachable(t corev1.Toleration) bool {
	matchesKey := t.Key == "" || t.Key == corev1.TaintNodeUnreachable
	return matchesKey && t.Effect != corev1.TaintEffectPreferNoSchedule
}

func isOwnToleration(t corev1.Toleration) bool {
	isDefault := t.Key == corev1.TaintNodeUnreachable && ptr.Deref(t.TolerationSeconds, 0) == defaultTolerationSeconds
	return toleratesUnreachable(t) && !isDefault
}

// couldTake reports whether the state, labels and taints of a node admit the replacement of a pod.
// What depends on other pods is left to the scheduler, which can preempt them.
func couldTake(n *corev1.Node, pod *corev1.Pod) bool {
	if n.Name == pod.Spec.NodeName || n.Spec.Unschedulable || readiness(n) != corev1.ConditionTrue {
		return false
	}
	repels := func(t *corev1.Taint) bool { return t.Effect != corev1.TaintEffectPreferNoSchedule }
	if _, found := scheduling.FindMatchingUntoleratedTaint(klog.Background(), n.Spec.Taints, pod.Spec.Tolerations, repels, true); found {
		return false
	}
	matches, err := nodeaffinity.GetRequiredNodeAffinity(pod).Match(n)
	return err == nil && matches
}

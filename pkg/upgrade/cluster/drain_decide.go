package cluster

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/utils/ptr"
)

// rescheduleTime is how long the scheduler may take to notice that the node before was uncordoned.
const rescheduleTime = 30 * time.Second

// pace decides when a drain evicts the replicas of a workload. With the zero value, it evicts all
// at once.
type pace struct {
	started, now time.Time
	timeout      time.Duration // of the drain
}

// replicas is the state of a workload in the whole cluster.
type replicas struct {
	pods     []corev1.Pod // without those that have ended
	wanted   int          // how many pods its controller will provide
	ordered  bool         // its controller creates no pod while an earlier one is not ready
	budgeted bool         // a PodDisruptionBudget selects its pods
}

// hasTime reports whether the drain can still wait for replacements. It keeps the grace period of
// the pods and half of the remaining time, so that waiting does not make it time out.
func (p pace) hasTime(leaving []corev1.Pod) bool {
	var grace float64
	for _, pod := range leaving {
		grace = max(grace, float64(ptr.Deref(pod.Spec.TerminationGracePeriodSeconds, 0)))
	}
	return p.now.Sub(p.started).Seconds() < (p.timeout.Seconds()-grace)/2
}

// next returns which of a workload's pods on the node are evicted now, or what they wait for.
// Leaving has at least one pod, and none that is terminating.
func (p pace) next(w workload, leaving []corev1.Pod, r replicas) (due []corev1.Pod, waiting string) {
	// A budget does not end when time runs out, so a slower start could make the drain fail.
	if r.budgeted {
		return leaving, ""
	}
	if notReady := slices.DeleteFunc(slices.Clone(leaving), isReady); len(notReady) > 0 {
		return notReady, ""
	}
	existing, blocked := 0, false
	for _, pod := range r.pods {
		switch {
		case pod.DeletionTimestamp != nil:
		case isReady(pod):
			existing++
		case p.isStarting(pod):
			return nil, fmt.Sprintf("waiting for pod %s/%s to be ready before evicting the next replica", pod.Namespace, pod.Name)
		default:
			existing, blocked = existing+1, r.ordered
		}
	}
	if existing < r.wanted && !blocked {
		return nil, fmt.Sprintf("waiting for %s to replace a pod", w)
	}
	return leaving[:1], ""
}

// isStarting reports whether a pod that is not ready can be expected to become ready.
func (p pace) isStarting(pod corev1.Pod) bool {
	since := pod.CreationTimestamp.Time
	if _, scheduled := podutil.GetPodCondition(&pod.Status, corev1.PodScheduled); scheduled != nil {
		if scheduled.Status == corev1.ConditionFalse && pod.Status.NominatedNodeName == "" {
			return since.Before(p.started) && p.now.Sub(p.started) < rescheduleTime
		}
		since = scheduled.LastTransitionTime.Time
	}
	failing := slices.ContainsFunc(slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses), isFailing)
	return !failing && p.now.Sub(since) < p.timeout/2
}

// isFailing reports whether a container crashes repeatedly or cannot be created. A single crash is
// common while a service that it needs moves, too.
func isFailing(c corev1.ContainerStatus) bool {
	if c.RestartCount > 1 {
		return !c.Ready
	}
	reasons := []string{"ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName", "CreateContainerConfigError", "CreateContainerError"}
	return c.State.Waiting != nil && slices.Contains(reasons, c.State.Waiting.Reason)
}

func isReady(pod corev1.Pod) bool { return podutil.IsPodReady(&pod) }

package workloads

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// checkLostSandbox reports a pod that cannot start again, for example without its Secret after a reboot.
// Such a pod keeps the phase Running.
func checkLostSandbox(e observe.Evidence, p *corev1.Pod) (_ issue.Issue, found bool) {
	_, sandbox := podutil.GetPodCondition(&p.Status, corev1.PodReadyToStartContainers)
	if p.Status.Phase != corev1.PodRunning || sandbox == nil || sandbox.Status != corev1.ConditionFalse {
		return issue.Issue{}, false
	}
	// Mounts and the network often fail in the first seconds after a boot, so only later events count.
	settled := sandbox.LastTransitionTime.Add(observe.ReadyDelay)
	message := observe.NewestEvent(e, "Pod", p, func(v *corev1.Event) bool {
		return ruleOf[v.Reason].treatment == blocksStart && observe.EventTime(v).After(settled)
	})
	if message == "" {
		return issue.Issue{}, false
	}
	text := fmt.Sprintf("%s cannot start again on node %s", observe.PodName(p), p.Spec.NodeName)
	return issue.NewProblem(issue.SubjectPods, text, innermost(message), suggest.Describe("pod", p)), true
}

// hasEndedWithSandbox reports whether a run has ended with the sandbox that its pod has just lost, as in a reboot.
// That is no crash.
func hasEndedWithSandbox(e observe.Evidence, p *corev1.Pod, run *corev1.ContainerStateTerminated) bool {
	_, sandbox := podutil.GetPodCondition(&p.Status, corev1.PodReadyToStartContainers)
	if sandbox == nil || p.Spec.RestartPolicy == corev1.RestartPolicyNever {
		return false
	}
	changed := sandbox.LastTransitionTime.Time
	return run.StartedAt.Add(statusLag).Before(changed) && !run.FinishedAt.After(changed) && e.Now.Sub(changed) < observe.ReadyDelay
}

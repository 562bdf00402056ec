package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// podGracePeriod is the age from which a pod without progress is a problem.
const podGracePeriod = 10 * time.Second

// checkPods reports pods that do not start, crash or do not stop, and pods that cannot be created.
func checkPods(e Evidence) []Finding {
	var g groups
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		if f, kind := checkPod(e, p); kind != "" {
			key := owner(p) + " " + kind
			f.Cause = cmp.Or(milliMemory(p), f.Cause)
			if strings.HasPrefix(kind, "pull ") { // the image is the cause, whatever uses it
				key, f.name = p.Namespace+" "+kind, owner(p)
			}
			g.add(key, f.shows(podsDown(p)).follows(needsPaths(e, p)...))
		}
	}
	checkCreation(e, &g)
	checkWorkloads(e, &g)
	checkAutoscalers(e, &g)
	if list := g.findings(); len(list) > 0 || e.Cluster.Errs["pods"] != "" {
		return list
	}
	return []Finding{countPods(e)}
}

// owner returns the controller of a pod, or the pod itself if it has none.
func owner(p *corev1.Pod) string {
	if len(p.OwnerReferences) > 0 {
		return p.Namespace + "/" + p.OwnerReferences[0].Name
	}
	return p.Namespace + "/" + p.Name
}

// checkPod returns the problem of a pod and its kind, which is empty if there is none. Pods of one
// owner with the same kind of problem are reported together.
func checkPod(e Evidence, p *corev1.Pod) (f Finding, kind string) {
	switch {
	case p.DeletionTimestamp != nil: // first, because finished pods can be stuck, too
		return checkTerminating(e, p)
	case p.Status.Phase == corev1.PodSucceeded:
		return Finding{}, ""
	case p.Status.Phase == corev1.PodFailed:
		return checkFailed(p)
	case p.Spec.NodeName == "":
		f, kind = checkUnscheduled(e, p)
		return f.follows(noReadyNode), kind
	}
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		switch w, t := s.State.Waiting, s.State.Terminated; {
		case w != nil:
			if f, kind := checkWaiting(e, p, s); kind != "" {
				return f, kind
			}
		case t != nil && t.ExitCode != 0 && s.RestartCount > 0: // the kubelet reports the back-off a moment later
			return checkCrash(e, p, s, t)
		case t != nil && !s.Ready && p.Spec.RestartPolicy == corev1.RestartPolicyAlways && s.RestartCount > 0: // a completed init container is ready
			return checkCrash(e, p, s, t)
		}
	}
	if p.Status.Phase == corev1.PodPending && e.Now.Sub(p.CreationTimestamp.Time) > podGracePeriod {
		return checkStarting(e, p)
	}
	if p.Status.Phase == corev1.PodRunning {
		f, kind = checkRunning(e, p)
		return f.follows(nodeDown(p.Spec.NodeName)), kind
	}
	return Finding{}, ""
}

func podName(p *corev1.Pod) string { return "pod " + p.Namespace + "/" + p.Name }

// nodeNotReady reports whether the node of a pod exists and is not ready.
func nodeNotReady(e Evidence, p *corev1.Pod) bool {
	return slices.ContainsFunc(e.Cluster.Nodes, func(n corev1.Node) bool { return n.Name == p.Spec.NodeName && !nodefacts.Ready(&n) })
}

// checkTerminating reports a pod that is still there a minute after its grace period.
func checkTerminating(e Evidence, p *corev1.Pod) (Finding, string) {
	if e.Now.Sub(p.DeletionTimestamp.Time) < time.Minute { // the timestamp includes the grace period
		return Finding{}, ""
	}
	text := podName(p) + " is stuck in Terminating"
	switch {
	case len(p.Finalizers) > 0:
		return problem(subjectPods, text, "its finalizers were not removed: "+strings.Join(p.Finalizers, ", "), describe("pod", p)), "terminating"
	case nodeNotReady(e, p):
		node := p.Spec.NodeName
		return problem(subjectPods, text, fmt.Sprintf("node %s is not ready", node), "solve the problem of the node first",
			declareLost(node)).follows(nodeDown(node)), "terminating"
	}
	running := slices.ContainsFunc(p.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.State.Running != nil })
	cause := newestEvent(e, "Pod", p, func(v *corev1.Event) bool { return v.Reason == "FailedKillPod" })
	if cause == "" && running {
		cause = "its containers do not stop"
	}
	return problem(subjectPods, text, cause, describe("pod", p), on(p.Spec.NodeName, "kelp status")), "terminating"
}

// checkInit reports an init container that runs for long. It may do real work, such as a migration.
func checkInit(e Evidence, p *corev1.Pod, s corev1.ContainerStatus) (Finding, string) {
	if restartsOften(p, s) {
		return checkCrash(e, p, s, s.LastTerminationState.Terminated)
	}
	age := e.Now.Sub(s.State.Running.StartedAt.Time)
	if age <= readyDelay+probeDelays(p, s) {
		return Finding{}, ""
	}
	cause := "it has been running for " + duration.HumanDuration(age)
	f := warning(subjectPods, podName(p)+" waits for its init container "+s.Name, cause, kubectl(p, "logs", p.Name, "-c", s.Name, "--tail=20"), describe("pod", p))
	return f.withLog(p, s, false), "init"
}

// checkStarting reports a pod that has a node, but no containers yet.
func checkStarting(e Evidence, p *corev1.Pod) (Finding, string) {
	text := fmt.Sprintf("%s is Pending on node %s", podName(p), p.Spec.NodeName)
	if nodeNotReady(e, p) {
		return problem(subjectPods, text, "the node is not ready", "solve the problem of the node first").follows(nodeDown(p.Spec.NodeName)), "node"
	}
	for _, s := range slices.Backward(p.Status.InitContainerStatuses) { // sidecars before it keep running
		if s.State.Running != nil && !s.Ready {
			return checkInit(e, p, s)
		}
	}
	message := newestEvent(e, "Pod", p, func(v *corev1.Event) bool {
		return v.Reason == "FailedMount" || v.Reason == "FailedAttachVolume" || v.Reason == "FailedCreatePodSandBox"
	})
	age := e.Now.Sub(p.CreationTimestamp.Time)
	switch {
	case message != "":
		return problem(subjectPods, text, innermost(message), describe("pod", p)), "starting"
	case age > time.Minute:
		return warning(subjectPods, text+" for "+duration.HumanDuration(age), "no event says why: the node may still be pulling images", describe("pod", p)), "slow"
	}
	return Finding{}, ""
}

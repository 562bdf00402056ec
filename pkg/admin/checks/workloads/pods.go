package workloads

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// podGracePeriod is the age from which a pod without progress is a problem.
const podGracePeriod = 10 * time.Second

// These begin the kinds of problems whose cause lies outside the workload. The cause follows.
const (
	missingKind       = "missing "
	unschedulableKind = "unschedulable "
	cannotPullKind    = "pull "
)

// Check judges the workloads, and reports pods that do not start, crash or do not stop, pods that cannot be created, and the
// broken references of pods and claims. Each cause is one finding.
func Check(e observe.Evidence) []issue.Issue {
	var g issue.Groups
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		if f, kind := checkPod(e, p); kind != "" {
			key := causeKey(e, p, kind)
			f.Cause = cmp.Or(milliMemory(p), f.Cause)
			f.About = e.OwnerOf(p)
			if kind != "stranded" && isOutdated(e, p) {
				key = owner(p) + " outdated"
				f = asOutdated(f, p)
			}
			g.Add(key, f.Shows(PodsDown(p)).Follows(needsPaths(e, p)...))
		}
	}
	cannotCreate := checkCreation(e, &g)
	judged := checkWorkloads(e, &g, cannotCreate)
	checkReferences(e, &g)
	checkAutoscalers(e, &g)
	checkRecurring(e, &g)
	culprits := checkShortages(e, &g)
	list := append(culprits, g.Issues()...)
	if !e.Lacks("pods") && !slices.ContainsFunc(list, issue.Issue.NeedsAttention) {
		list = append(list, countPods(e))
	}
	return append(judged, list...)
}

// causeKey returns the same key for the pods whose problems have the same cause.
func causeKey(e observe.Evidence, p *corev1.Pod, kind string) string {
	controller := owner(p)
	if workload := e.OwnerOf(p); workload.Kind == "CronJob" {
		controller = workload.String()
	}
	switch {
	case strings.HasPrefix(kind, missingKind), strings.HasPrefix(kind, unschedulableKind):
		return kind
	case strings.HasPrefix(kind, cannotPullKind): // each namespace has its own credentials
		return p.Namespace + " " + kind
	case kind == "crash loop" && slices.Contains(lastEnds(p), oomKilled):
		return controller + " out of memory"
	}
	return controller + " " + kind
}

// owner returns the controller of a pod, or the pod itself if it has none.
func owner(p *corev1.Pod) string {
	if len(p.OwnerReferences) > 0 {
		return p.Namespace + "/" + p.OwnerReferences[0].Name
	}
	return p.Namespace + "/" + p.Name
}

// checkPod returns the problem of a pod and its kind, which is empty if there is none.
func checkPod(e observe.Evidence, p *corev1.Pod) (issue.Issue, string) {
	f, kind := checkState(e, p)
	if kind == "" { // the call would copy the evidence to the heap for each healthy pod
		return f, kind
	}
	f, kind = withMissingObject(e, p, f, kind)
	return f.Follows(needsRoom(e, p, f, kind)...), kind
}

// checkState is like checkPod, but knows only what the status and the events of the pod say.
func checkState(e observe.Evidence, p *corev1.Pod) (f issue.Issue, kind string) {
	switch {
	case p.DeletionTimestamp != nil: // first, because finished pods can be stuck, too
		return checkTerminating(e, p)
	case p.Status.Phase == corev1.PodSucceeded:
		return issue.Issue{}, ""
	case p.Status.Phase == corev1.PodFailed:
		return checkFailed(e, p)
	case p.Spec.NodeName == "":
		f, kind = checkUnscheduled(e, p)
		return f.Follows(issue.NoReadyNode), kind
	case awaitsUpgrade(e, p):
		return issue.Issue{}, ""
	}
	if lost, found := checkLostSandbox(e, p); found { // its containers have ended with the machine, and have not crashed
		return lost.Follows(issue.NodeDown(p.Spec.NodeName)), "starting"
	}
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		switch w, t := s.State.Waiting, s.State.Terminated; {
		case w != nil:
			if f, kind := checkWaiting(e, p, s); kind != "" {
				return f, kind
			}
		case t != nil && hasEndedWithSandbox(e, p, t):
		case t != nil && t.ExitCode != 0 && s.RestartCount > 0: // the kubelet reports the back-off a moment later
			return checkCrash(e, p, s, t)
		case t != nil && !s.Ready && p.Spec.RestartPolicy == corev1.RestartPolicyAlways && s.RestartCount > 0: // a completed init container is ready
			return checkCrash(e, p, s, t)
		case t != nil && t.ExitCode != 0 && p.Spec.RestartPolicy == corev1.RestartPolicyNever:
			if f, kind := checkLeftRunning(e, p, s); kind != "" {
				return f, kind
			}
		}
	}
	if p.Status.Phase == corev1.PodPending && e.Now.Sub(p.CreationTimestamp.Time) > podGracePeriod {
		return checkStarting(e, p)
	}
	if p.Status.Phase == corev1.PodRunning {
		f, kind = checkRunning(e, p)
		return f.Follows(issue.NodeDown(p.Spec.NodeName)), kind
	}
	return issue.Issue{}, ""
}

// nodeNotReady reports whether the node of a pod exists and is not ready.
func nodeNotReady(e observe.Evidence, p *corev1.Pod) bool {
	return slices.ContainsFunc(e.Cluster.Nodes, func(n corev1.Node) bool { return n.Name == p.Spec.NodeName && !nodefacts.Ready(&n) })
}

// checkTerminating reports a pod that is still there a minute after its grace period.
func checkTerminating(e observe.Evidence, p *corev1.Pod) (issue.Issue, string) {
	if e.Now.Sub(p.DeletionTimestamp.Time) < time.Minute { // the timestamp includes the grace period
		return issue.Issue{}, ""
	}
	text := observe.PodName(p) + " is stuck in Terminating"
	switch {
	case len(p.Finalizers) > 0:
		return issue.NewProblem(issue.SubjectPods, text, "its finalizers were not removed: "+strings.Join(p.Finalizers, ", "), suggest.Describe("pod", p)), "terminating"
	case nodeNotReady(e, p):
		node := p.Spec.NodeName
		return issue.NewProblem(issue.SubjectPods, text, fmt.Sprintf("node %s is not ready", node), "solve the problem of the node first",
			suggest.DeclareLost(node)).Follows(issue.NodeDown(node)), "terminating"
	}
	running := slices.ContainsFunc(p.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.State.Running != nil })
	cause := observe.NewestEvent(e, "Pod", p, func(v *corev1.Event) bool { return v.Reason == "FailedKillPod" })
	if cause == "" && running {
		cause = "its containers do not stop"
	}
	return issue.NewProblem(issue.SubjectPods, text, cause, suggest.Describe("pod", p), suggest.On(p.Spec.NodeName, "kelp status")), "terminating"
}

// checkInit reports an init container that runs for long. It may do real work, such as a migration.
func checkInit(e observe.Evidence, p *corev1.Pod, s corev1.ContainerStatus) (issue.Issue, string) {
	if restartsOften(p, s) {
		return checkCrash(e, p, s, s.LastTerminationState.Terminated)
	}
	age := e.Now.Sub(s.State.Running.StartedAt.Time)
	if age <= observe.ReadyDelay+probeDelays(p, s) {
		return issue.Issue{}, ""
	}
	cause := "it has been running for " + duration.HumanDuration(age)
	f := issue.NewWarning(issue.SubjectPods, observe.PodName(p)+" waits for its init container "+s.Name, cause, suggest.Kubectl(p, "logs", p.Name, "-c", s.Name, "--tail=20"), suggest.Describe("pod", p))
	f.Suspects = Suspects(e, p)
	return f.WithLog(p, s, false), "init"
}

// checkStarting reports a pod that has a node, but no containers yet.
func checkStarting(e observe.Evidence, p *corev1.Pod) (issue.Issue, string) {
	text := fmt.Sprintf("%s is Pending on node %s", observe.PodName(p), p.Spec.NodeName)
	if nodeNotReady(e, p) {
		return issue.NewProblem(issue.SubjectPods, text, "the node is not ready", "solve the problem of the node first").Follows(issue.NodeDown(p.Spec.NodeName)), "node"
	}
	for _, s := range slices.Backward(p.Status.InitContainerStatuses) { // sidecars before it keep running
		if s.State.Running != nil && !s.Ready {
			return checkInit(e, p, s)
		}
	}
	message := observe.NewestEvent(e, "Pod", p, func(v *corev1.Event) bool {
		isOver := v.Reason == "NetworkNotReady" && e.Now.Sub(observe.EventTime(v)) > statusLag // each boot has it
		return ruleOf[v.Reason].treatment == blocksStart && !isOver
	})
	age := e.Now.Sub(p.CreationTimestamp.Time)
	lacking, install := missingMounter(p.Spec.NodeName, message)
	switch {
	case lacking != "":
		return issue.NewProblem(issue.SubjectPods, text, lacking, install, suggest.Describe("pod", p)), missingKind + lacking
	case message != "":
		return issue.NewProblem(issue.SubjectPods, text, innermost(message), suggest.Describe("pod", p)), "starting"
	case age > time.Minute:
		return issue.NewWarning(issue.SubjectPods, text+" for "+duration.HumanDuration(age), "no event says why: the node may still be pulling images", suggest.Describe("pod", p)), "slow"
	}
	return issue.Issue{}, ""
}

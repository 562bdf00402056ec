package workloads

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// statusLag is how long after a restart the kubelet may report that the pod is no longer ready.
	statusLag = 10 * time.Second
	// stableAfter is the run time after which the kubelet, too, forgets the crashes of a container.
	stableAfter = 10 * time.Minute
)

// checkRunning reports a pod that runs, but restarts often or is not ready.
func checkRunning(e observe.Evidence, p *corev1.Pod) (issue.Issue, string) {
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if s.State.Running == nil {
			continue
		}
		age := e.Now.Sub(s.State.Running.StartedAt.Time)
		switch {
		case hasCrashedLast(p, s) && age < observe.ReadyDelay && !s.Ready: // as between its runs
			return checkCrash(e, p, s, s.LastTerminationState.Terminated)
		case !s.Ready && age > observe.ReadyDelay+probeDelays(p, s):
			cause := cmp.Or(failedProbe(e, p, "Readiness", "Startup"), "its readiness probe fails")
			text := fmt.Sprintf("%s: container %s runs, but is not ready", observe.PodName(p), s.Name)
			f := issue.NewProblem(issue.SubjectPods, text, cause, suggest.Kubectl(p, "logs", p.Name, "-c", s.Name), suggest.Describe("pod", p))
			f.Details = describeProbes(p, s.Name, "readiness")
			f.Suspects = Suspects(e, p)
			return f.WithLog(p, s, false), "unready"
		case restartsOften(p, s) && age < stableAfter:
			f, _ := checkCrash(e, p, s, s.LastTerminationState.Terminated)
			f.Level = issue.Warning
			f.Text = fmt.Sprintf("%s: container %s runs again after %d restarts", observe.PodName(p), s.Name, s.RestartCount)
			return f, "restarts"
		}
	}
	c := podutil.GetPodReadyCondition(p.Status) // for all other causes, such as a readiness gate
	unready := c != nil && c.Status == corev1.ConditionFalse && e.Now.Sub(c.LastTransitionTime.Time) > stableAfter
	if unready && p.Spec.RestartPolicy == corev1.RestartPolicyAlways {
		return issue.NewWarning(issue.SubjectPods, observe.PodName(p)+" is not ready", c.Message, suggest.Describe("pod", p)), "condition"
	}
	return checkRestarts(e, p)
}

// hasJustRecovered reports whether a container that kept crashing has run for too short a time to trust it.
func hasJustRecovered(e observe.Evidence, p *corev1.Pod) bool {
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if s.State.Running != nil && restartsOften(p, s) && e.Now.Sub(s.State.Running.StartedAt.Time) < observe.ReadyDelay {
			return true
		}
	}
	return false
}

// restartsOften reports whether the last of several runs was a crash.
func restartsOften(p *corev1.Pod, s corev1.ContainerStatus) bool {
	return s.RestartCount >= 3 && hasCrashedLast(p, s)
}

// hasCrashedLast reports whether the previous run was short, and has ended by itself. A power failure
// has the reason Unknown. After a reboot or the end of a shim, the sandbox is newer than the run.
func hasCrashedLast(p *corev1.Pod, s corev1.ContainerStatus) bool {
	last := s.LastTerminationState.Terminated
	if last == nil || last.Reason == "Unknown" {
		return false
	}
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodReadyToStartContainers && !c.LastTransitionTime.Before(&last.FinishedAt) {
			return false
		}
	}
	return last.FinishedAt.Sub(last.StartedAt.Time) < stableAfter
}

// wasReady reports whether a running container that is not ready has been ready in this run.
func wasReady(p *corev1.Pod, s corev1.ContainerStatus) bool {
	c := podutil.GetContainersReadyCondition(p.Status)
	started := s.Started != nil && *s.Started
	return started && c != nil && c.LastTransitionTime.Sub(s.State.Running.StartedAt.Time) > statusLag
}

// probeDelays returns the time that the probes of a running container allow for its start, or 0 if
// the start is over.
func probeDelays(p *corev1.Pod, s corev1.ContainerStatus) time.Duration {
	if wasReady(p, s) {
		return 0
	}
	var seconds int32
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		if probe := c.ReadinessProbe; c.Name == s.Name && probe != nil {
			seconds += probe.InitialDelaySeconds + probe.PeriodSeconds
		}
		if probe := c.StartupProbe; c.Name == s.Name && probe != nil {
			seconds += probe.InitialDelaySeconds + probe.PeriodSeconds*probe.FailureThreshold
		}
	}
	return time.Duration(seconds) * time.Second
}

// failedProbe returns the last recent failure of a probe of one of these kinds, or "".
func failedProbe(e observe.Evidence, p *corev1.Pod, kinds ...string) string {
	return printable.Redact(observe.NewestEvent(e, "Pod", p, func(v *corev1.Event) bool {
		return slices.Contains(kinds, probeKind(v)) && e.Now.Sub(observe.EventTime(v)) < maxEventAge
	}))
}

// checkFailed reports a pod that has failed for good. A controller would handle that.
func checkFailed(e observe.Evidence, p *corev1.Pod) (issue.Issue, string) {
	if len(p.OwnerReferences) > 0 {
		return issue.Issue{}, ""
	}
	cause := cmp.Or(p.Status.Message, whyKilled(e, p))
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if t := s.State.Terminated; t != nil && t.ExitCode != 0 {
			cause = cmp.Or(cause, fmt.Sprintf("container %s exited with status %d (%s)", s.Name, t.ExitCode, t.Reason))
		}
	}
	f := issue.NewWarning(issue.SubjectPods, observe.PodName(p)+" has failed", cause, suggest.Describe("pod", p), suggest.Deleting("to delete the pod with its logs", suggest.Kubectl(p, "delete", "pod", p.Name)))
	return f.WithLogsOf(p), "failed"
}

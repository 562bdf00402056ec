package workloads

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// oomNotice is how long a single kill for lack of memory is shown.
const oomNotice = time.Hour

// checkRestarts reports a container that runs, but fails at intervals that are too long for a crash
// loop, or that has recently run out of memory.
func checkRestarts(e observe.Evidence, p *corev1.Pod) (issue.Issue, string) {
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		last := s.LastTerminationState.Terminated
		if last == nil || s.State.Running == nil {
			continue
		}
		since := e.Now.Sub(last.FinishedAt.Time)
		lackedMemory := observe.EndedForMemory(last) && since < oomNotice
		recurs := failsAgainAndAgain(e, p, s)
		if !lackedMemory && !recurs {
			continue
		}
		f, _ := checkCrash(e, p, s, last)
		f.Level = issue.Warning
		f.Text = fmt.Sprintf("%s: container %s was restarted %s ago", observe.PodName(p), s.Name, duration.HumanDuration(since))
		if recurs {
			f.Text += fmt.Sprintf(", and %d times in all", s.RestartCount)
		}
		return f, "restarts"
	}
	return issue.Issue{}, ""
}

func keepsRestarting(e observe.Evidence, p *corev1.Pod) bool {
	all := slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses)
	return p.DeletionTimestamp == nil && slices.ContainsFunc(all, func(s corev1.ContainerStatus) bool { return failsAgainAndAgain(e, p, s) })
}

// failsAgainAndAgain reports whether a container works for a while, and then fails, several times.
// Reboots count as restarts, too. So the failed run must have begun well after its sandbox, which shows
// that the run before it has also ended by itself.
func failsAgainAndAgain(e observe.Evidence, p *corev1.Pod, s corev1.ContainerStatus) bool {
	last := s.LastTerminationState.Terminated
	if s.RestartCount < minRepeats || last == nil || last.Reason == "Unknown" || s.State.Terminated != nil {
		return false
	}
	if last.ExitCode == 0 && failedProbe(e, p, "Liveness") == "" {
		return false // some workers end at intervals on purpose
	}
	_, sandbox := podutil.GetPodCondition(&p.Status, corev1.PodReadyToStartContainers)
	if sandbox == nil || last.StartedAt.Sub(sandbox.LastTransitionTime.Time) < startPatience {
		return false
	}
	run := last.FinishedAt.Sub(last.StartedAt.Time)
	return run >= observe.ReadyDelay && e.Now.Sub(last.FinishedAt.Time) < min(2*run+minQuiet, maxHistory)
}

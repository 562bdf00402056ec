package workloads

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// leftRunning is the kind of problem that checkLeftRunning reports.
const leftRunning = "left running"

// checkLeftRunning reports a container that has failed for good, while another one keeps its pod running.
// Its Job then neither fails nor tries again.
func checkLeftRunning(e observe.Evidence, p *corev1.Pod, failed corev1.ContainerStatus) (issue.Issue, string) {
	end := failed.State.Terminated
	other := slices.IndexFunc(p.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.State.Running != nil })
	if other < 0 || e.Now.Sub(end.FinishedAt.Time) < stallDelay {
		return issue.Issue{}, ""
	}
	text := fmt.Sprintf("%s: container %s has failed, but container %s keeps the pod running", observe.PodName(p), failed.Name, p.Status.ContainerStatuses[other].Name)
	f := issue.NewProblem(issue.SubjectPods, text, fmt.Sprintf("it exited with status %d (%s)", end.ExitCode, end.Reason),
		suggest.Kubectl(p, "logs", p.Name, "-c", failed.Name), "to let a sidecar end with the pod, make it an init container with restartPolicy: Always")
	return f.WithLog(p, failed, false), leftRunning
}

package issue

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/node/podlogs"
)

const logsPerPod = 2

// Log has the last lines that a container wrote.
type Log struct {
	Pod       string   `json:"pod"`
	Container string   `json:"container"`
	Lines     []string `json:"lines"`
	Err       string   `json:"error,omitempty"` // why they could not be read
}

// LogSource is a run of a container, or a Job or CronJob whose pods are gone.
type LogSource struct {
	Namespace, Pod, Container string
	Previous                  bool
	// Kept selects the logs that nodes have kept. The other fields are then empty.
	Kept podlogs.Query
}

// WithKeptLogs returns the finding with the last lines that nodes have kept of something.
func (f Issue) WithKeptLogs(q podlogs.Query) Issue {
	f.LogSources = append(slices.Clone(f.LogSources), LogSource{Kept: q})
	return f
}

// WithLog returns the finding with the log of a container as its evidence: that of its last run if it has crashed.
func (f Issue) WithLog(p *corev1.Pod, s corev1.ContainerStatus, crashed bool) Issue {
	previous := crashed && s.State.Running != nil && s.LastTerminationState.Terminated != nil
	f.LogSources = append(slices.Clone(f.LogSources), LogSource{Namespace: p.Namespace, Pod: p.Name, Container: s.Name, Previous: previous})
	return f
}

// WithLogsOf returns the finding with the logs of the containers of a pod that have failed, or else of
// its first ones.
func (f Issue) WithLogsOf(p *corev1.Pod) Issue {
	chosen := slices.DeleteFunc(slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses), func(s corev1.ContainerStatus) bool {
		return s.State.Terminated == nil || s.State.Terminated.ExitCode == 0
	})
	if len(chosen) == 0 {
		chosen = p.Status.ContainerStatuses
	}
	for _, s := range chosen[:min(len(chosen), logsPerPod)] {
		f = f.WithLog(p, s, false)
	}
	return f
}

// LogsKey tells findings apart that have the same cause, but show different logs.
func (f Issue) LogsKey() string {
	if len(f.LogSources) == 0 {
		return ""
	}
	return " " + f.LogSources[0].Namespace + "/" + f.LogSources[0].Pod + f.LogSources[0].Kept.Name
}

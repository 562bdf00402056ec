package containers

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/node/podfiles"
)

// relevance says what a difference has to do with a failure of its pod.
type relevance int

const (
	// unrelated differences have nothing to do with a failure.
	unrelated relevance = iota
	// possible differences get a note if their pod fails. Nothing shows that they cause the failure.
	possible
	// proven differences are the cause of the way in which their container fails.
	proven
)

// difference is something that a container does, and that does not match its pod.
type difference struct {
	// topic is the same for this difference in all pods of a workload.
	topic string
	fault string
	// headline continues the name of the workload in a note. Without it, the difference counts only in a
	// pod that fails.
	headline  string
	relevance relevance
	advice    []string
	// container is empty if the difference is about the whole pod.
	container string
}

// container is one container as its pod declares it, with all that was observed about it.
type container struct {
	cluster
	pod    *corev1.Pod
	spec   *corev1.Container
	status corev1.ContainerStatus
	files  podfiles.Container
}

// compare returns the differences of a pod.
func (x cluster) compare(p *corev1.Pod) []difference {
	list := slices.Concat(x.compareServices(p), x.compareHostPorts(p), x.compareUsersOfClaims(p), x.compareVolumes(p), x.compareAddresses(p))
	statuses := slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses)
	for _, spec := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		i := slices.IndexFunc(statuses, func(s corev1.ContainerStatus) bool { return s.Name == spec.Name })
		if i < 0 {
			continue
		}
		c := container{cluster: x, pod: p, spec: &spec, status: statuses[i], files: x.PodFiles.Pods[p.UID].Containers[spec.Name]}
		for _, d := range slices.Concat(c.compareCommand(), c.compareProbes(), c.compareMounts(), c.compareWritten(), c.compareInputs()) {
			if c.lackedMemory() && d.relevance == possible { // the doctor knows that cause
				d.relevance = unrelated
			}
			d.container = spec.Name
			d.topic = spec.Name + " " + d.topic
			list = append(list, d)
		}
	}
	return list
}

// lastEnd returns how the container has last ended, or nil.
func (c container) lastEnd() *corev1.ContainerStateTerminated {
	if c.status.State.Terminated != nil {
		return c.status.State.Terminated
	}
	return c.status.LastTerminationState.Terminated
}

func (c container) lackedMemory() bool {
	return observe.EndedForMemory(c.lastEnd())
}

// startError returns why the runtime could not start the container, or "".
func (c container) startError() string {
	waiting := c.status.State.Waiting
	switch end := c.lastEnd(); {
	case c.status.State.Running != nil:
		return ""
	case waiting != nil && waiting.Reason == "RunContainerError":
		return waiting.Message
	case end != nil && end.Reason == "StartError":
		return end.Message
	}
	return ""
}

// provenIf returns the relevance of a difference that could explain any failure.
func provenIf(isProven bool) relevance {
	if isProven {
		return proven
	}
	return possible
}

package observe

import corev1 "k8s.io/api/core/v1"

// EndedForMemory reports whether a lack of memory has ended a container. With cgroup v1, each container has the reason
// OOMKilled after a kill in a cgroup above it, also if it later ends in good order. The end can be nil.
func EndedForMemory(end *corev1.ContainerStateTerminated) bool {
	const byTermination = 128 + 15 // SIGTERM
	return end != nil && end.Reason == "OOMKilled" && end.ExitCode != 0 && end.ExitCode != byTermination
}

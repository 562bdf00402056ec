package hostruntime

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Nodes returns the names of the nodes that use a runtime of their host. scripts/build adds a suffix
// to the version of the embedded containerd.
func Nodes(all []corev1.Node) (names []string) {
	for _, n := range all {
		if version := n.Status.NodeInfo.ContainerRuntimeVersion; version != "" && !strings.HasSuffix(version, "+kelp") {
			names = append(names, n.Name)
		}
	}
	return names
}

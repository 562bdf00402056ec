package machines

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// IsScaledDown reports whether an autoscaler has marked a node for termination.
func IsScaledDown(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return slices.Contains(scaleDownTaints, t.Key) })
}

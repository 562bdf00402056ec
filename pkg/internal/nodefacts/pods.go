package nodefacts

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// RunsPods reports whether ordinary pods can run on a node. A cordon or a condition of the node is temporary, and does
// not count.
func RunsPods(n *corev1.Node) bool {
	return !slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool {
		return t.Effect != corev1.TaintEffectPreferNoSchedule && !strings.HasPrefix(t.Key, "node.kubernetes.io/")
	})
}

package machines

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// LostTaint is the taint that kelp node lost sets. Its value tells it from one that a user or a fencing
// controller has set, which kelp does not remove.
var LostTaint = corev1.Taint{Key: corev1.TaintNodeOutOfService, Value: "kelp-node-lost", Effect: corev1.TaintEffectNoExecute}

// IsLost reports whether a node has LostTaint.
func IsLost(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.MatchTaint(&LostTaint) && t.Value == LostTaint.Value })
}

// Package nodefacts says what a Node object tells about its machine, in the same way for all of kelp.
package nodefacts

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// KubeletPort is the default port of the kubelet. The package with upstream's constant imports the API server.
const KubeletPort = 10250

// scaleDownTaint marks a node that the cluster autoscaler is about to terminate.
const scaleDownTaint = "ToBeDeletedByClusterAutoscaler"

// Condition returns a condition of a node, or nil if it is not set.
func Condition(n *corev1.Node, kind corev1.NodeConditionType) *corev1.NodeCondition {
	for i := range n.Status.Conditions {
		if n.Status.Conditions[i].Type == kind {
			return &n.Status.Conditions[i]
		}
	}
	return nil
}

// Readiness returns the condition Ready, or nil if the kubelet has never reported.
func Readiness(n *corev1.Node) *corev1.NodeCondition { return Condition(n, corev1.NodeReady) }

// Ready reports whether a node can run pods, according to its kubelet.
func Ready(n *corev1.Node) bool {
	c := Readiness(n)
	return c != nil && c.Status == corev1.ConditionTrue
}

// Unreachable reports whether Kubernetes has noticed that the kubelet no longer reports.
func Unreachable(n *corev1.Node) bool {
	c := Readiness(n)
	return c != nil && c.Status == corev1.ConditionUnknown
}

// HasHeartbeat reports whether the kubelet reports, even that its node is not ready.
func HasHeartbeat(n *corev1.Node) bool { return Readiness(n) != nil && !Unreachable(n) }

// ServesLoadBalancers reports whether Services of type LoadBalancer may use the addresses of a node.
func ServesLoadBalancers(n *corev1.Node) bool {
	_, excluded := n.Labels[corev1.LabelNodeExcludeBalancers]
	scaledDown := slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == scaleDownTaint })
	return Ready(n) && !excluded && !scaledDown && n.DeletionTimestamp == nil
}

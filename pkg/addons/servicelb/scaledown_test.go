package servicelb

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestNodeIsNotPublishedOnceTheAutoscalerTerminatesIt(t *testing.T) {
	t.Parallel()
	for taint, want := range map[string]int{"DeletionCandidateOfClusterAutoscaler": 1, "ToBeDeletedByClusterAutoscaler": 0} {
		n := &corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: taint}}}}
		n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
		if got := (view{nodes: []*corev1.Node{n}}).nodesFor(&corev1.Service{}); len(got) != want {
			t.Errorf("%s: %d nodes, want %d", taint, len(got), want)
		}
	}
}

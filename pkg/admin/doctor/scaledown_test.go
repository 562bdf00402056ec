package doctor

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

func TestScaleDownIsNoProblem(t *testing.T) {
	t.Parallel()
	for age, want := range map[time.Duration]string{time.Minute: "no problems found", time.Hour: "1 problem"} {
		e, n := healthy(), readyNode("spot")
		n.Spec = corev1.NodeSpec{Unschedulable: true, Taints: []corev1.Taint{{Key: "ToBeDeletedByClusterAutoscaler"}}}
		n.Status.Conditions[0].Status, n.Status.Conditions[0].LastTransitionTime = corev1.ConditionUnknown, ago(age)
		e.Cluster.Nodes = append(e.Cluster.Nodes, n)
		e.Connections = []observe.Connection{{Node: "spot", Address: "10.0.0.9:10250", Err: "timeout"}}
		r, alerts := Diagnose(e), surveyOf(e).Problems
		if r.Summary() != want || len(alerts) != r.Count(issue.Problem) {
			t.Errorf("after %s: want %s, got %+v and the alerts %v", age, want, r.Findings, alerts)
		}
	}
}

package doctor

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
)

func TestFailedChartsAreReported(t *testing.T) {
	t.Parallel()
	chart := func(status metav1.ConditionStatus) func(*Evidence) {
		return func(e *Evidence) {
			e.Cluster.Charts = []apis.HelmChart{{
				ObjectMeta: metav1.ObjectMeta{Name: "web", Namespace: "kube-system"},
				Status:     apis.HelmChartStatus{Conditions: []metav1.Condition{{Type: "Failed", Status: status, Message: "set text"}}},
			}}
		}
	}
	fault{chart("True"), Problem, []string{"charts: HelmChart kube-system/web failed", "set text", "kelp kubectl -n kube-system describe helmchart web"}}.check(t, "failed")
	var e Evidence
	chart("False")(&e)
	if list := checkCharts(e); len(list) > 0 {
		t.Errorf("an installed chart is reported: %v", list)
	}
}

package doctor

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestFailedChartsAreReported(t *testing.T) {
	t.Parallel()
	chart := func(status string) func(*Evidence) {
		return func(e *Evidence) {
			e.Cluster.Charts = []unstructured.Unstructured{{Object: map[string]any{
				"metadata": map[string]any{"name": "web", "namespace": "kube-system"},
				"status":   map[string]any{"conditions": []any{map[string]any{"type": "Failed", "status": status, "message": "set text"}}},
			}}}
		}
	}
	fault{chart("True"), Problem, []string{"charts: HelmChart kube-system/web failed", "set text", "kelp kubectl -n kube-system describe helmchart web"}}.check(t, "failed")
	var e Evidence
	chart("False")(&e)
	if list := checkCharts(e); len(list) > 0 {
		t.Errorf("an installed chart is reported: %v", list)
	}
}

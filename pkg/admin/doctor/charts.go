package doctor

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// checkCharts reports Helm charts that kelp could not install or upgrade.
func checkCharts(e Evidence) []Finding {
	var list []Finding
	for _, o := range e.Cluster.Charts {
		conditions, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
		for _, condition := range conditions {
			c, _ := condition.(map[string]any)
			if message, _ := c["message"].(string); c["type"] == "Failed" && c["status"] == "True" {
				list = append(list, problem(subjectCharts, "HelmChart "+o.GetNamespace()+"/"+o.GetName()+" failed to install or upgrade", message, describe("helmchart", &o)))
			}
		}
	}
	return list
}

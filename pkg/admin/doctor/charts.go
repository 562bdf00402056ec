package doctor

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
)

// checkCharts reports Helm charts that kelp could not install or upgrade.
func checkCharts(e Evidence) []Finding {
	var list []Finding
	for _, o := range e.Cluster.Charts {
		for _, c := range o.Status.Conditions {
			if c.Type == apis.ChartFailed && c.Status == metav1.ConditionTrue {
				list = append(list, problem(subjectCharts, "HelmChart "+o.GetNamespace()+"/"+o.GetName()+" failed to install or upgrade", c.Message, describe("helmchart", &o)))
			}
		}
	}
	return list
}

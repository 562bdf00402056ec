package doctor

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
)

// checkCharts reports Helm charts that kelp could not install or upgrade, and values without a chart.
func checkCharts(e Evidence) []Finding {
	var list []Finding
	for _, o := range e.Cluster.Charts {
		for _, c := range o.Status.Conditions {
			if c.Type == apis.ChartFailed && c.Status == metav1.ConditionTrue {
				list = append(list, problem(subjectCharts, "HelmChart "+o.GetNamespace()+"/"+o.GetName()+" failed to install or upgrade", c.Message, describe("helmchart", &o)))
			}
		}
	}
	for _, o := range e.Cluster.ChartConfigs {
		used := slices.ContainsFunc(e.Cluster.Charts, func(c apis.HelmChart) bool { return c.Namespace == o.Namespace && c.Name == o.Name })
		if !used && overdueObject(e, &o) && e.Cluster.Errs["helmcharts"] == "" {
			list = append(list, warning(subjectCharts, "HelmChartConfig "+o.Namespace+"/"+o.Name+" has no effect", "no HelmChart has this name", describe("helmchartconfig", &o)))
		}
	}
	return list
}

package doctor

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/addons"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
)

func TestFailedChartsAreReported(t *testing.T) {
	t.Parallel()
	chart := func(status metav1.ConditionStatus) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			e.Cluster.Charts = []apis.HelmChart{{
				ObjectMeta: metav1.ObjectMeta{Name: "web", Namespace: "kube-system"},
				Status:     apis.HelmChartStatus{Conditions: []metav1.Condition{{Type: "Failed", Status: status, Message: "set text"}}},
			}}
		}
	}
	fault{chart("True"), issue.Problem, []string{"charts: HelmChart kube-system/web failed", "set text", "kelp kubectl -n kube-system describe helmchart web"}}.check(t, "failed")
	var e observe.Evidence
	chart("False")(&e)
	if list := issue.Group(addons.CheckCharts(e)); len(list) > 0 {
		t.Errorf("an installed chart is reported: %v", list)
	}
}

func TestLostValuesOfTraefikAreReported(t *testing.T) {
	t.Parallel()
	values := func(failing bool, problems ...string) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			e.Cluster.ChartConfigs = []apis.HelmChartConfig{{ObjectMeta: metav1.ObjectMeta{Name: "traefik", Namespace: "kube-system"}}}
			e.Cluster.SiteSettings = []objects.RouteProblem{{Kind: apis.HelmChartConfigKind, Namespace: "kube-system", Name: "traefik", Failing: failing, Problems: problems}}
		}
	}
	fault{values(true, "kelp ignores service.type"), issue.Problem, []string{"HelmChartConfig kube-system/traefik", "service.type"}}.check(t, "a limit")
	fault{values(false, "no dashboard"), issue.Warning, []string{"no dashboard"}}.check(t, "no limit")
	e := observe.Evidence{Now: metav1.Now().Time}
	values(false)(&e)
	if list := issue.Group(addons.CheckCharts(e)); len(list) > 0 {
		t.Errorf("values that the gateway applies are reported: %v", list)
	}
}

func TestRejectedKindsOfTraefikLeadToTheRealOne(t *testing.T) {
	t.Parallel()
	rejected := func(e *observe.Evidence) {
		e.Cluster.Addons = []apis.Addon{{Status: apis.AddonStatus{State: apis.AddonFailed, Message: `no matches for kind "IngressRouteTCP"`}}}
	}
	fault{rejected, issue.Problem, []string{"Service of type LoadBalancer", "examples/addons/traefik.yaml"}}.check(t, "a manifest")
}

package doctor

import (
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

func TestSummaryCountsWhatUsersOwn(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*observe.Evidence){
		"ready, workloads {1 []}, 0 problems":                       func(*observe.Evidence) {},
		"degraded, workloads {1 []}, 1 problems":                    func(e *observe.Evidence) { e.Cluster.Websites[0].Problems = []string{"x has no effect"} },
		"failing, workloads {2 [kelp-gateway/gateway]}, 1 problems": func(e *observe.Evidence) { e.Cluster.Pods[1].Status = waitingPod("", "CrashLoopBackOff", "").Status },
		"failing, workloads {1 [shop/web]}, 1 problems": func(e *observe.Evidence) {
			e.Cluster.Websites[0].Backends[0].Endpoints, e.Cluster.Pods[0].Status = nil, waitingPod("", "CrashLoopBackOff", "").Status
		},
	} {
		e := healthy()
		addSite(&e)
		change(&e)
		a := judge.Of(e).Applications
		if got := fmt.Sprintf("%s, workloads {%d %v}, %d problems", sitesOf(e)[0].State, a.Workloads.Total, a.Workloads.NotReady, a.Problems); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

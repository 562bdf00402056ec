package sites

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/verdict/workloads"
)

// checkOutcomes judges a site by what its visitors got. The level of the finding is empty if that is well.
func (x *backends) checkOutcomes(w objects.Website) finding.Finding {
	seen := x.Traffic.Outcomes[ID(w.Report)]
	if !seen.MostFailed() || x.failuresAreOver(w) {
		return finding.Finding{}
	}

	cause := fmt.Sprintf("%d of its last %d requests failed with the status %d", seen.Failed, seen.Requests, seen.Status)
	f := finding.NewProblem(finding.SubjectServices, "fails most of its requests", cause)
	if !seen.SiteFails() {
		f = finding.NewWarning(finding.SubjectServices, "fails many requests, but has paths that work", cause)
	}
	reasons := x.gatewayFaults(w)
	if len(reasons) > 0 && seen.Status != http.StatusInternalServerError { // that status is the application's
		f.Cause += "; the gateway reports " + strings.Join(reasons, ", ")
		f.Next = []string{gatewayLogs}
	}
	if pods := x.readyPods(w); len(pods) > 0 {
		f.Suspects = workloads.Suspects(x.Evidence, pods[0])
		f.Next = append(f.Next, suggest.Kubectl(pods[0], "logs", pods[0].Name, "--all-containers"))
		f = f.WithLogsOf(pods[0])
	}
	return f
}

// failuresAreOver reports whether the last requests of a site have all worked, or have failed only before
// its newest pod was ready.
func (x *backends) failuresAreOver(w objects.Website) bool {
	seen := x.Traffic.Outcomes[ID(w.Report)]
	if seen.Failed == 0 {
		return seen.Requests > 0
	}
	return slices.ContainsFunc(x.readyPods(w), func(p *corev1.Pod) bool {
		ready := podutil.GetPodReadyCondition(p.Status)
		return ready != nil && x.Now.Sub(ready.LastTransitionTime.Time) < seen.SinceFailure
	})
}

// gatewayFaults returns why the gateway itself has recently failed requests of a site.
func (x *backends) gatewayFaults(w objects.Website) (reasons []string) {
	for _, reason := range slices.Sorted(maps.Keys(x.Traffic.Errors[ID(w.Report)])) {
		if reason.IsFault() {
			reasons = append(reasons, string(reason))
		}
	}
	return reasons
}

func (x *backends) readyPods(w objects.Website) (pods []*corev1.Pod) {
	for _, b := range w.Backends {
		for _, to := range b.Endpoints {
			p := named(x.pods[b.Namespace], to.Pod)
			if to.Ready && p != nil {
				pods = append(pods, p)
			}
		}
	}
	return pods
}

package sites

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// checkOutcomes judges a site by what its visitors got. The level of the finding is empty if that is well.
func (x *backends) checkOutcomes(w objects.Website) issue.Issue {
	seen := x.Traffic.Outcomes[ID(w.Report)]
	if !seen.MostFailed() || x.failuresAreOver(w) {
		return issue.Issue{}
	}

	f := describeFailures(seen)
	f.Root = fmt.Sprint(ID(w.Report), seen.Status) // the cause has figures that change
	if !seen.SiteFails() {
		f.Level = issue.Warning
		f.Text = "fails many requests, but other paths have worked"
	}
	if routing.IsRedirect(seen.Status) { // neither a log nor a database explains that
		return f
	}
	reasons := x.gatewayFaults(w)
	if len(reasons) > 0 && seen.Status > http.StatusInternalServerError { // the others come from the application
		f.Cause += "; the gateway reports " + strings.Join(reasons, ", ")
		f.Next = []string{gatewayLogs}
	}
	f = x.withOutsideBackends(f, w)
	if pods := x.readyPods(w); len(pods) > 0 {
		f.Suspects = workloads.Suspects(x.Evidence, pods[0])
		f.Next = append(f.Next, suggest.Kubectl(pods[0], "logs", pods[0].Name, "--all-containers"))
		f.Page = x.errorPage(w, seen.Status)
		f = x.withLogs(f, pods[0])
	}
	return f
}

// checkHomePage returns a warning if the home page has recently failed, and no other page works.
// One request can cause that, so it is no outage. But it is all that a new pod of the gateway knows at first.
func (x *backends) checkHomePage(w objects.Website) []issue.Issue {
	seen := x.Traffic.Outcomes[ID(w.Report)]
	if !seen.HomeFails || seen.Failed == 0 {
		return nil
	}
	f := describeFailed("a recent request", seen)
	f.Level = issue.Warning
	f.Text = "has recently failed a request for its home page"
	if pods := x.readyPods(w); len(pods) > 0 {
		f.Next = append(f.Next, suggest.Kubectl(pods[0], "logs", pods[0].Name, "--all-containers"))
		f = x.withLogs(f, pods[0])
	}
	return []issue.Issue{f}
}

// checkSomeFailures returns a note about a site that keeps failing requests, but too few for a verdict.
func (x *backends) checkSomeFailures(w objects.Website) []issue.Issue {
	const fewestFailures = 3
	seen := x.Traffic.Outcomes[ID(w.Report)]
	pods := x.readyPods(w)
	if seen.Failed < fewestFailures || seen.MostFailed() || seen.HomeFails || len(pods) == 0 || x.failuresAreOver(w) {
		return nil
	}
	return []issue.Issue{x.withLogs(newNote("has failed some of its requests", describeFailures(seen).Cause), pods[0])}
}

// withLogs returns a finding with the logs of a pod, and of one that it depends on.
func (x *backends) withLogs(f issue.Issue, p *corev1.Pod) issue.Issue {
	f = f.WithLogsOf(p)
	if needed := workloads.FirstDependency(x.Evidence, p); needed != nil {
		f = f.WithLogsOf(needed)
	}
	return f
}

// describeFailures returns the finding for the way in which the newest request has failed.
func describeFailures(seen routing.Outcomes) issue.Issue {
	return describeFailed(fmt.Sprintf("%d of its last %d requests", seen.Failed, seen.Requests), seen)
}

// describeFailed is describeFailures with other words for how many requests have failed.
func describeFailed(count string, seen routing.Outcomes) issue.Issue {
	switch {
	case seen.Status == routing.StatusUnanswered:
		return issue.NewProblem(issue.SubjectServices, "does not answer its visitors", count+" failed: the application has sent no response in time",
			"find out what it waits for, such as a lock in its database, another service, or a free worker")
	case routing.IsRedirect(seen.Status):
		return issue.NewProblem(issue.SubjectServices, "redirects its visitors in a loop", fmt.Sprintf("%s failed: a page redirects to its own URL with the status %d", count, seen.Status),
			"if the application insists on HTTPS, let it trust the header X-Forwarded-Proto, because the gateway ends TLS",
			"otherwise check its base URL, and the redirects and rewrites of the site")
	}
	return issue.NewProblem(issue.SubjectServices, "fails most of its requests", fmt.Sprintf("%s failed with the status %d", count, seen.Status))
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
			reasons = append(reasons, describeReason(reason))
		}
	}
	return reasons
}

func (x *backends) readyPods(w objects.Website) (pods []*corev1.Pod) {
	for _, b := range w.Backends {
		for _, to := range b.Endpoints {
			p := x.pods.Pod(b.Namespace, to.Pod)
			if to.Ready && p != nil {
				pods = append(pods, p)
			}
		}
	}
	return pods
}

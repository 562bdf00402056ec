package alerts

import (
	"slices"
	"strings"
	"time"

	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
)

// survey has the issues with an alert, and the evidence on which an alert may end.
type survey struct {
	Alerts []issue.Issue
	// Checked are the codes that could be checked in full, except for the Undecided issues.
	Checked   []health.Code
	Undecided []issue.Issue
	// Nodes are the names of all machines, if NodeLost was checked.
	Nodes []string
	// SnapshotsOff is set if none are scheduled. LastSnapshot is when the newest successful one was created.
	SnapshotsOff bool
	LastSnapshot time.Time
	// Unvisited has the sites without a recent request that has worked, by ID, with the time at which
	// their newest pod became ready. That time is zero if the pod fails too, or is too new to tell.
	Unvisited map[string]time.Time
	// Hosts has a name by which each site can be visited, by ID. Gateways are the pods that can do that.
	Hosts    map[string]string
	Gateways []string
}

func surveyOf(judged judge.Result) survey {
	e := judged.Evidence
	s := survey{Alerts: judged.Verdicts.Alerts(), Checked: judged.Checked, Unvisited: unvisited(e), Hosts: hostsOf(e.Cluster.Websites)}
	s.SnapshotsOff = backups.Off(e)
	s.LastSnapshot = backups.LastSuccess(e)
	for _, f := range judged.Issues {
		if f.Undecided {
			s.Undecided = append(s.Undecided, f)
		}
	}
	for _, v := range judged.Verdicts.Of(issue.Machine) {
		s.Nodes = append(s.Nodes, v.Name)
	}
	for _, p := range observe.ReadyGateways(e.Cluster) {
		s.Gateways = append(s.Gateways, p.Name)
	}
	return s
}

// Covers reports whether the survey has all problems with a code.
func (s survey) Covers(code health.Code) bool { return slices.Contains(s.Checked, code) }

// Has reports whether the judge has found a problem with a code.
func (s survey) Has(code health.Code) bool {
	return slices.ContainsFunc(s.Alerts, func(f issue.Issue) bool { return f.Code == code && f.Reporter == "" })
}

// revisitTime is how long it can take until the gateway has repeated a failed request on a new pod.
const revisitTime = 2 * time.Minute

// hostsOf returns the value of survey.Hosts.
func hostsOf(websites []objects.Website) map[string]string {
	hosts := map[string]string{}
	for _, w := range websites {
		for _, h := range w.Hosts {
			hosts[sites.ID(w.Report)] = strings.Replace(h.Name, "*", "www", 1)
			if !strings.Contains(h.Name, "*") {
				break
			}
		}
	}
	return hosts
}

// unvisited returns the value of survey.Unvisited.
func unvisited(e observe.Evidence) map[string]time.Time {
	readySince := map[string]time.Time{}
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		if podutil.IsPodReady(p) {
			readySince[p.Namespace+"/"+p.Name] = podutil.GetPodReadyCondition(p.Status).LastTransitionTime.Time
		}
	}
	found := map[string]time.Time{}
	for _, w := range e.Cluster.Websites {
		id := sites.ID(w.Report)
		seen := e.Traffic.Outcomes[id]
		if seen.ShowsSuccess() || e.IsSilenced(objects.Name{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}) {
			continue
		}
		times := []time.Time{{}}
		for _, b := range w.Backends {
			for _, to := range b.Endpoints {
				times = append(times, readySince[b.Namespace+"/"+to.Pod])
			}
		}
		newest := slices.MaxFunc(times, time.Time.Compare)
		age := e.Now.Sub(newest)
		failsToo := seen.Failed > 0 && seen.SinceFailure < age
		if failsToo || age < revisitTime {
			newest = time.Time{}
		}
		found[id] = newest
	}
	return found
}

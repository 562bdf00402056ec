package workloads

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
)

// solveShortage is the advice for a workload that a node has evicted. It may use very little.
const solveShortage = "solve the shortage of the node first"

// lostPod is a pod that was evicted, preempted, or rejected by its node.
type lostPod struct {
	series
	namespace, name string
	node            string // that has evicted or rejected it
	// workload is empty if the pod is gone.
	workload objects.Name
}

// lostPods returns the recent ones by namespace. Deployments keep such pods, while other controllers
// delete them and leave only their events.
func lostPods(e observe.Evidence) map[string][]lostPod {
	lost := map[string][]lostPod{}
	seen := map[types.UID]bool{}
	workloads := map[types.UID]objects.Name{}
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		workloads[p.UID] = e.OwnerOf(p)
		if at := lastChange(p); ruleOf[p.Status.Reason].treatment == endsPod && e.Now.Sub(at) < maxHistory {
			seen[p.UID] = true
			once := series{count: 1, first: at, last: at, reason: p.Status.Reason, message: p.Status.Message}
			lost[p.Namespace] = append(lost[p.Namespace], lostPod{once, p.Namespace, p.Name, p.Spec.NodeName, workloads[p.UID]})
		}
	}
	for i := range e.Cluster.Events {
		v := &e.Cluster.Events[i]
		about := v.InvolvedObject
		if about.Kind == "Pod" && ruleOf[v.Reason].treatment == endsPod && inOwnNamespace(v) && !seen[about.UID] {
			seen[about.UID] = true
			once := seriesOf(v)
			once.count = 1
			lost[v.Namespace] = append(lost[v.Namespace], lostPod{once, v.Namespace, about.Name, v.Source.Host, workloads[about.UID]})
		}
	}
	return lost
}

func lastChange(p *corev1.Pod) time.Time {
	at := p.CreationTimestamp.Time
	for _, c := range p.Status.Conditions {
		at = later(at, c.LastTransitionTime.Time)
	}
	return at
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// stem returns a name without its last part, which its controller has generated.
func stem(name string) string { return name[:max(0, strings.LastIndexByte(name, '-'))] }

// owner returns the workload of the pod. If the pod is gone, its name tells that, or stands for it.
func (l lostPod) owner(e observe.Evidence) objects.Name {
	if l.workload.Name != "" {
		return l.workload
	}
	for _, w := range List(e.Cluster) {
		name := stem(l.name)
		if w.Kind == "Deployment" {
			name = stem(name)
		}
		if w.Namespace == l.namespace && w.Name == name {
			return w.name()
		}
	}
	return objects.Name{Kind: "Pod", Namespace: l.namespace, Name: l.name}
}

// countsFor reports whether the pod was one of a workload. That of a former ReplicaSet does not count,
// because the template may have been corrected.
func (l lostPod) countsFor(w Workload) bool {
	switch {
	case l.last.Before(w.CreationTimestamp.Time), w.Kind == "Pod", l.workload.Name != "" && l.workload != w.name():
		return false
	case len(w.pods) > 0:
		return slices.ContainsFunc(w.pods, func(p *corev1.Pod) bool { return stem(p.Name) == stem(l.name) })
	}
	return l.workload.Name != "" || stem(l.name) == w.Name
}

// withHistory returns the issue of a workload, and what keeps happening to it, although its present pods may all be ready.
func withHistory(e observe.Evidence, w Workload, now issue.Issue, lost []lostPod) []issue.Issue {
	var s series
	var needs []issue.Fact
	for _, l := range lost {
		if l.countsFor(w) {
			s = s.plus(l.series)
			if l.last.Equal(s.last) {
				needs = shortagesIn(l.node, l.message)
			}
		}
	}
	isOneIncident := s.count <= int(w.Wanted) && s.span() < minSpan
	var f issue.Issue
	var summary string
	switch {
	case s.goesOn(e.Now) && !isOneIncident:
		text := w.String() + " keeps losing its pods"
		look := suggest.Kubectl(w, "get", "events", "--sort-by=.lastTimestamp")
		f = issue.NewProblem(issue.SubjectPods, text+" ("+s.describe(e.Now)+")", s.reason+": "+strings.TrimSpace(s.message), ruleOf[s.reason].before(look)...)
		if len(needs) > 0 {
			f.Next = []string{solveShortage, look}
			f = f.Follows(needs...)
		}
		summary = text + ": " + s.reason
		now = now.Unprinted()
	case slices.ContainsFunc(w.pods, func(p *corev1.Pod) bool { return keepsRestarting(e, p) }):
		summary = "a container of " + w.String() + " keeps restarting"
	default:
		return []issue.Issue{now}
	}
	f = f.On(issue.Workload, w.name())
	if now.Alert == "" { // otherwise it has a graver alert
		f = f.Raise(issue.WorkloadUnstable, health.Warning, summary, "kelp doctor").Makes(issue.Degraded, "")
	}
	return []issue.Issue{f, now}
}

package workloads

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/node/pids"
)

// processNotice is how long an event about processes is current. A node repeats it while it is true.
const processNotice = 2 * pids.Repeat

// checkProcesses reports the pods that are near their limit of processes, or that had the most when their node had none left.
func checkProcesses(e observe.Evidence) []issue.Issue {
	var events []*corev1.Event
	for i := range e.Cluster.Events {
		v := &e.Cluster.Events[i]
		isOfProcesses := v.Reason == pids.NearLimit || v.Reason == pids.Shortage
		if isOfProcesses && v.InvolvedObject.Kind == "Pod" && inOwnNamespace(v) && e.Now.Sub(observe.EventTime(v)) < shortageNotice {
			events = append(events, v)
		}
	}
	slices.SortStableFunc(events, func(a, b *corev1.Event) int { return observe.EventTime(b).Compare(observe.EventTime(a)) })
	var g issue.Groups
	seen := map[string]bool{}
	for _, v := range events {
		pod := v.Namespace + "/" + v.InvolvedObject.Name
		if seen[pod+v.Reason] {
			continue
		}
		seen[pod+v.Reason] = true
		if f, found := ofProcessEvent(e, v); found {
			node := v.Source.Host
			g.Add(f.About.ID()+v.Reason, f.Shows(issue.AtProcessLimit(pod), issue.Lacks(node, issue.Processes), issue.Culprit(node, issue.Processes)))
		}
	}
	return g.Issues()
}

// ofProcessEvent returns a problem while the event is true. After a shortage, a warning stays.
func ofProcessEvent(e observe.Evidence, v *corev1.Event) (f issue.Issue, found bool) {
	l := lostPod{namespace: v.Namespace, name: v.InvolvedObject.Name}
	isCurrent := false
	if i := slices.IndexFunc(e.Cluster.Pods, func(p corev1.Pod) bool { return observe.IsAbout(v, &p) }); i >= 0 {
		l.workload = e.OwnerOf(&e.Cluster.Pods[i])
		isCurrent = !podutil.IsPodTerminal(&e.Cluster.Pods[i]) && e.Now.Sub(observe.EventTime(v)) < processNotice
	}
	workload := l.owner(e)
	text := workload.String() + " is at or near its limit of processes"
	if v.Reason == pids.Shortage {
		text = fmt.Sprintf("node %s ran out of processes: %s used the most", v.Source.Host, workload)
	}
	f = issue.NewWarning(issue.SubjectPods, text, "pod "+l.name+": "+printable.Redact(v.Message), culpritAdvice[issue.Processes])
	f.About = workload
	if isCurrent {
		f.Level = issue.Problem
	}
	return f, isCurrent || v.Reason == pids.Shortage
}

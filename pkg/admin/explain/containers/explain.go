package containers

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
)

// maxPossible limits the notes that one failure gets.
const maxPossible = 4

// Explain returns the findings with the causes that the comparison proves, and with notes for the other
// differences. A finding is about the pod whose log it shows. The findings must not be nested yet.
func Explain(e observe.Evidence, findings []issue.Issue) []issue.Issue {
	x := clusterOf(e)
	list := slices.Clone(findings)
	n := notes{graph: x.pods, shown: map[string]bool{}}
	for i, f := range list {
		p := x.podOf(f)
		if p == nil || !f.NeedsAttention() {
			continue
		}
		causes, others := relatedTo(f, x.compare(p))
		if len(causes) > 0 && workloads.ExecFault(f.Cause) != "" {
			f.Cause = "" // the error of the runtime adds only the arguments of the program
		}
		for _, d := range slices.Backward(causes) {
			n.shown[n.keyOf(p, d)] = true
			f.Suspects = slices.Concat([]issue.Suspect{{Text: d.fault, Proven: true}}, f.Suspects)
			f.Next = slices.Concat(d.advice, slices.DeleteFunc(slices.Clone(f.Next), func(s string) bool { return slices.Contains(d.advice, s) }))
		}
		for _, d := range others {
			d.headline = cmp.Or(d.headline, "may be failing for this reason")
			n.add(p, d)
		}
		if len(others) > 0 {
			f = f.WithDetail(workloads.SeeNotes(e, p))
		}
		list[i] = f
	}
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		if p.DeletionTimestamp != nil || podutil.IsPodTerminal(p) {
			continue
		}
		for _, d := range x.compare(p) {
			n.add(p, d)
		}
	}
	return slices.Concat(list, n.list, x.checkUninspected())
}

// notes has each difference once for all pods of a workload.
type notes struct {
	list  []issue.Issue
	shown map[string]bool
	graph *references.Graph
}

func (n *notes) add(p *corev1.Pod, d difference) {
	if d.headline != "" && !n.shown[n.keyOf(p, d)] {
		n.shown[n.keyOf(p, d)] = true
		n.list = append(n.list, newNote(n.graph.OwnerOf(p).String()+" "+d.headline, d.fault, d.advice...))
	}
}

func (n *notes) keyOf(p *corev1.Pod, d difference) string {
	return n.graph.OwnerOf(p).ID() + " " + d.topic
}

func newNote(text, cause string, next ...string) issue.Issue {
	return issue.Issue{Level: issue.Note, Subject: issue.SubjectPods, Text: text, Cause: cause, Next: next}
}

// podOf returns the pod that a finding is about, or nil.
func (x cluster) podOf(f issue.Issue) *corev1.Pod {
	if len(f.LogSources) == 0 {
		return nil
	}
	return x.pods.Pod(f.LogSources[0].Namespace, f.LogSources[0].Pod)
}

// relatedTo returns the differences that explain a finding, or else those that may. A site has no proven
// cause here, because the proofs are about how a container fails.
func relatedTo(f issue.Issue, all []difference) (causes, others []difference) {
	isOfContainer := f.Subject == issue.SubjectPods
	for _, d := range all {
		isOfFailing := slices.ContainsFunc(f.LogSources, func(from issue.LogSource) bool { return from.Container == d.container })
		switch {
		case d.relevance == unrelated:
		case isOfContainer && d.container != "" && !isOfFailing:
		case isOfContainer && d.relevance == proven:
			causes = append(causes, d)
		default:
			others = append(others, d)
		}
	}
	if len(causes) > 0 {
		return causes, nil
	}
	return nil, others[:min(len(others), maxPossible)]
}

// checkUninspected is only a note, because the comparison could not have found a problem.
func (x cluster) checkUninspected() (list []issue.Issue) {
	nodes := map[string][]string{}
	for _, node := range slices.Sorted(maps.Keys(x.PodFiles.Errs)) {
		cause := x.PodFiles.Errs[node]
		nodes[cause] = append(nodes[cause], node)
	}
	for _, cause := range slices.Sorted(maps.Keys(nodes)) {
		list = append(list, newNote("the files and variables of containers were not checked on "+issue.FirstNames(nodes[cause]), cause))
	}
	var pods []string
	for i := range x.Cluster.Pods {
		if p := &x.Cluster.Pods[i]; x.PodFiles.Pods[p.UID].Unfinished {
			pods = append(pods, p.Namespace+"/"+p.Name)
		}
	}
	if len(pods) > 0 {
		list = append(list, newNote("the files and variables of containers were not checked in "+issue.FirstNames(pods), "their node has not finished in time"))
	}
	return list
}

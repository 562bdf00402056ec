package workloads

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// shortageNotice is how long the culprit of a shortage is shown. A pressure outlasts its cause by five minutes.
	shortageNotice = 10 * time.Minute
	// largeMemory is the use from which an evicted pod can be the culprit on any node.
	largeMemory = 100 << 20
)

// checkShortages names the pods that have taken a resource of their node, and the workloads that have lost pods for it.
// The groups have the findings about single pods and workloads.
func checkShortages(e observe.Evidence, g *issue.Groups) (list []issue.Issue) {
	byNode := map[string][]lostPod{}
	lost := lostPods(e)
	for _, namespace := range slices.Sorted(maps.Keys(lost)) {
		for _, l := range lost[namespace] {
			if e.Now.Sub(l.last) < shortageNotice {
				byNode[l.node] = append(byNode[l.node], l)
			}
		}
	}
	for i := range e.Cluster.Nodes {
		n := &e.Cluster.Nodes[i]
		for _, p := range pressures {
			starved := slices.DeleteFunc(slices.Clone(byNode[n.Name]), func(l lostPod) bool { return !slices.Contains(starvedOf(l.message), p.resource) })
			f := evictedCulprit(e, n, p.resource, starved)
			if f.Level == "" && p.resource == issue.Memory {
				f = killedCulprit(e, n)
			}
			if f.Level != "" {
				list = append(list, f.Shows(issue.Lacks(n.Name, p.resource), issue.Culprit(n.Name, p.resource)))
			}
			if f.Level != "" || p.isOn(n) {
				addEvicted(e, g, p.resource, starved, f.About)
			}
		}
	}
	return append(checkProcesses(e), list...)
}

// evictedCulprit returns the finding about the evicted pod that used the most. It is empty if no pod
// used enough: the kubelet also evicts pods if a volume or the host is the cause.
func evictedCulprit(e observe.Evidence, n *corev1.Node, r issue.Resource, starved []lostPod) issue.Issue {
	evicted := slices.DeleteFunc(slices.Clone(starved), func(l lostPod) bool { return !nodeWasLow.MatchString(l.message) })
	if len(evicted) == 0 {
		return issue.Issue{}
	}
	// For processes, the message has no use, but the kubelet evicts the pod with the most first.
	l := slices.MinFunc(evicted, func(a, b lostPod) int {
		return cmp.Or(cmp.Compare(useAtEviction(b.message), useAtEviction(a.message)), a.last.Compare(b.last))
	})
	used := useAtEviction(l.message)
	least := map[issue.Resource]int64{
		issue.Memory: min(largeMemory, n.Status.Allocatable.Memory().Value()/10),
		issue.Space:  max(1, n.Status.Capacity.StorageEphemeral().Value()/10),
	}
	if used < least[r] {
		return issue.Issue{}
	}
	amount := printable.Size(used)
	if r == issue.Processes {
		amount = "the most"
	}
	workload := l.owner(e)
	text := fmt.Sprintf("node %s ran out of %s: %s used %s", n.Name, r, workload, amount)
	cause := fmt.Sprintf("the kubelet evicted pod %s/%s %s ago", l.namespace, l.name, duration.HumanDuration(e.Now.Sub(l.last)))
	f := issue.NewWarning(issue.SubjectPods, text, cause, culpritAdvice[r])
	f.About = workload
	return f
}

var culpritAdvice = map[issue.Resource]string{
	issue.Space:     "let it write less, or give it resources.limits.ephemeral-storage; files belong in a claim",
	issue.Memory:    "let it use less, give it resources.limits.memory, or add memory",
	issue.Processes: "find out why it starts so many; if it needs them, set podPidsLimit of the kubelet, and replace the pod",
}

// killedCulprit returns the finding about the pod that the kernel has last killed for the memory of a node.
// The kernel prefers large processes.
func killedCulprit(e observe.Evidence, n *corev1.Node) (f issue.Issue) {
	last := e.Now.Add(-shortageNotice)
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		if p.Spec.NodeName != n.Name {
			continue
		}
		at, wasKilled := killedForNode(e, p)
		if !wasKilled || !at.After(last) {
			continue
		}
		last = at
		workload := e.OwnerOf(p)
		text := fmt.Sprintf("node %s ran out of memory: %s probably used the most", n.Name, workload)
		cause := fmt.Sprintf("the kernel killed a container of %s %s ago", observe.PodName(p), duration.HumanDuration(e.Now.Sub(at)))
		f = issue.NewWarning(issue.SubjectPods, text, cause, culpritAdvice[issue.Memory])
		f.About = workload
	}
	return f
}

// killedForNode returns when the kernel has killed a container of a pod, unless its own limit may have been the reason.
func killedForNode(e observe.Evidence, p *corev1.Pod) (at time.Time, found bool) {
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		end := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated)
		if !observe.EndedForMemory(end) {
			continue
		}
		// The kubelet reports SystemOOM also for the limit of a container.
		if limit, _ := memoryLimit(p, s); limit.IsZero() || exceedsNode(e, p, limit) {
			at = later(at, end.FinishedAt.Time)
			found = true
		}
	}
	return at, found
}

// addEvicted adds a finding for each workload besides the culprit that has lost pods, and has no finding of its own.
func addEvicted(e observe.Evidence, g *issue.Groups, r issue.Resource, starved []lostPod, culprit objects.Name) {
	for _, l := range starved {
		workload := l.owner(e)
		key := fmt.Sprint("evicted from ", l.node, " for ", r)
		// A single pod has a finding of its own. If a pod is gone with its workload, nobody misses it.
		hasNoWorkload := workload.Kind == "Pod"
		if workload == culprit || hasNoWorkload || g.HasName(key, workload) {
			continue
		}
		f := issue.NewWarning(issue.SubjectPods, workload.String()+" has lost a pod", fmt.Sprintf("node %s evicted it for lack of %s", l.node, r), solveShortage)
		f.About = workload
		g.Add(key, f.Follows(issue.Lacks(l.node, r)))
	}
}

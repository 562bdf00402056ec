package workloads

import (
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/internal/podclaims"
)

// pressure is how Kubernetes names the shortage of a resource.
type pressure struct {
	resource  issue.Resource
	condition corev1.NodeConditionType
	taint     string
	// names are those of the resource in the message of an eviction.
	names []string
}

var pressures = []pressure{
	{issue.Space, corev1.NodeDiskPressure, corev1.TaintNodeDiskPressure, []string{"ephemeral-storage", "inodes"}},
	{issue.Memory, corev1.NodeMemoryPressure, corev1.TaintNodeMemoryPressure, []string{"memory"}},
	{issue.Processes, corev1.NodePIDPressure, corev1.TaintNodePIDPressure, []string{"pids"}},
}

// These match the messages in pkg/kubelet/eviction of Kubernetes.
var (
	nodeWasLow       = regexp.MustCompile(`^The node was low on resource: ([a-z-]+)\.`)
	nodeHadCondition = regexp.MustCompile(`The node had condition: \[([A-Za-z ]+)\]`)
	wasUsing         = regexp.MustCompile(`(Container|Pod) \S+ was using ([^\s,]+),`)
)

// starvedOf returns what a node lacked, according to the message of an eviction or a rejection. It returns nothing
// for a pod that has exceeded its own limit.
func starvedOf(message string) (list []issue.Resource) {
	low := nodeWasLow.FindStringSubmatch(message)
	conditions := nodeHadCondition.FindStringSubmatch(message)
	for _, p := range pressures {
		wasEvicted := low != nil && slices.Contains(p.names, low[1])
		wasRejected := conditions != nil && strings.Contains(conditions[1], string(p.condition))
		if wasEvicted || wasRejected {
			list = append(list, p.resource)
		}
	}
	return list
}

// useAtEviction returns the bytes that a pod used according to the message of its eviction, or 0.
func useAtEviction(message string) int64 {
	sums := map[string]int64{}
	for _, m := range wasUsing.FindAllStringSubmatch(message, -1) {
		if used, err := resource.ParseQuantity(m[2]); err == nil {
			sums[m[1]] += used.Value()
		}
	}
	return max(sums["Pod"], sums["Container"])
}

// shortagesIn returns the facts from which an eviction or a rejection follows.
func shortagesIn(node, message string) (needs []issue.Fact) {
	for _, r := range starvedOf(message) {
		needs = append(needs, issue.Lacks(node, r))
	}
	return needs
}

func (p pressure) isOn(n *corev1.Node) bool {
	c := nodefacts.Condition(n, p.condition)
	isTainted := slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == p.taint })
	isTrue := c != nil && c.Status == corev1.ConditionTrue
	return isTrue || isTainted
}

// needsRoom returns the shortages that would explain a problem of a pod, which has a kind.
func needsRoom(e observe.Evidence, p *corev1.Pod, f issue.Issue, kind string) (needs []issue.Fact) {
	if strings.HasPrefix(kind, cannotPullKind) || strings.HasPrefix(kind, missingKind) {
		return nil
	}
	if p.Spec.NodeName == "" {
		for i := range e.Cluster.Nodes {
			for _, lack := range pressures {
				n := &e.Cluster.Nodes[i]
				if strings.Contains(f.Cause, "untolerated taints") && lack.isOn(n) {
					needs = append(needs, issue.Lacks(n.Name, lack.resource))
				}
			}
		}
		return needs
	}
	node := p.Spec.NodeName
	needs = []issue.Fact{issue.AtProcessLimit(p.Namespace + "/" + p.Name)}
	if e.Now.Sub(lastChange(p)) < oomNotice { // an evicted pod stays for weeks, and is no victim of a later shortage
		needs = append(needs, shortagesIn(node, p.Status.Message)...)
	}
	for _, m := range podclaims.Writable(&p.Spec) {
		needs = append(needs, issue.VolumeHeld(p.Namespace+"/"+m.Claim))
	}
	for _, v := range p.Spec.Volumes {
		if v.Ephemeral != nil {
			needs = append(needs, issue.VolumeHeld(p.Namespace+"/"+p.Name+"-"+v.Name))
		}
	}
	switch cause := strings.ToLower(f.Cause); {
	case strings.Contains(cause, "fills its disk"):
		needs = append(needs, issue.Culprit(node, issue.Space))
	case strings.Contains(cause, "no space left on device"):
		needs = append(needs, issue.Lacks(node, issue.Space))
	case strings.Contains(cause, "resource temporarily unavailable"):
		needs = append(needs, issue.Lacks(node, issue.Processes))
	}
	if _, wasKilled := killedForNode(e, p); wasKilled {
		needs = append(needs, issue.Lacks(node, issue.Memory))
	}
	return needs
}

package workloads

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

// PodsDown is the fact that the pods of the owner of p do not work.
func PodsDown(p *corev1.Pod) issue.Fact { return issue.PodsOf(owner(p)) }

// needsPaths returns what explains the problem of a running pod of CoreDNS or the gateway on this node.
func needsPaths(e observe.Evidence, p *corev1.Pod) []issue.Fact {
	packaged := p.Labels["k8s-app"] == "kube-dns" || p.Namespace == routing.Namespace
	if packaged && p.Spec.NodeName == e.Config.Node.Name && p.Status.Phase == corev1.PodRunning {
		return []issue.Fact{issue.PathBlocked}
	}
	return nil
}

// checkStranded reports a pod without a node whose local volume is on one that is down.
func checkStranded(e observe.Evidence, p *corev1.Pod) (_ issue.Issue, found bool) {
	for i := range e.Cluster.Nodes {
		n := &e.Cluster.Nodes[i]
		if observe.IsDown(e, n) && slices.ContainsFunc(e.Failover.Volumes[n.Name], func(r planning.Rescue) bool { return observe.UsedBy(p, r.Claim) }) {
			return issue.NewProblem(issue.SubjectPods, observe.PodName(p)+" is Pending: its volume is on node "+n.Name, "that node is unreachable", suggest.DeclareLost(n.Name)).Follows(issue.NodeDown(n.Name)), true
		}
	}
	return issue.Issue{}, false
}

// countPods is the finding for pods without known problems. Those of unreachable nodes report nothing.
func countPods(e observe.Evidence) issue.Issue {
	down := map[string]bool{}
	unseen := 0
	working := 0
	starting := []string{}
	for i := range e.Cluster.Nodes {
		down[e.Cluster.Nodes[i].Name] = observe.IsDown(e, &e.Cluster.Nodes[i])
	}
	for i := range e.Cluster.Pods {
		switch p := &e.Cluster.Pods[i]; {
		case down[p.Spec.NodeName]:
			unseen++
		case podutil.IsPodReady(p), p.Status.Phase == corev1.PodSucceeded:
			working++
		case p.DeletionTimestamp == nil && p.Status.Phase != corev1.PodFailed:
			starting = append(starting, p.Namespace+"/"+p.Name)
		}
	}
	if unseen > 0 {
		f := issue.NewUnknown(issue.SubjectPods, fmt.Sprintf("%d of %d pods are on unreachable nodes", unseen, len(e.Cluster.Pods)))
		f.Next = []string{"to see which nodes are unreachable: kelp status"}
		return f
	}
	if len(starting) > 0 {
		return issue.Issue{Level: issue.Note, Subject: issue.SubjectPods, Text: fmt.Sprintf("%d of %d pods are not ready yet: %s", len(starting), len(e.Cluster.Pods), issue.FirstNames(starting))}
	}
	return issue.NewGood(issue.SubjectPods, "%d of %d pods are ready or have completed", working, len(e.Cluster.Pods))
}

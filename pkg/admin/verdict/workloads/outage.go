package workloads

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

// PodsDown is the fact that the pods of the owner of p do not work.
func PodsDown(p *corev1.Pod) finding.Fact { return finding.PodsOf(owner(p)) }

// needsPaths returns what explains the problem of a running pod of CoreDNS or the gateway on this node.
func needsPaths(e evidence.Evidence, p *corev1.Pod) []finding.Fact {
	packaged := p.Labels["k8s-app"] == "kube-dns" || p.Namespace == routing.Namespace
	if packaged && p.Spec.NodeName == e.Config.Node.Name && p.Status.Phase == corev1.PodRunning {
		return []finding.Fact{finding.PathBlocked}
	}
	return nil
}

// checkStranded reports a pod without a node whose local volume is on one that is down.
func checkStranded(e evidence.Evidence, p *corev1.Pod) (_ finding.Finding, found bool) {
	for i := range e.Cluster.Nodes {
		n := &e.Cluster.Nodes[i]
		if evidence.IsDown(e, n) && slices.ContainsFunc(e.Failover.Volumes[n.Name], func(r planning.Rescue) bool { return evidence.UsedBy(p, r.Claim) }) {
			return finding.NewProblem(finding.SubjectPods, evidence.PodName(p)+" is Pending: its volume is on node "+n.Name, "that node is unreachable", suggest.DeclareLost(n.Name)).Follows(finding.NodeDown(n.Name)), true
		}
	}
	return finding.Finding{}, false
}

// countPods is the finding for pods without known problems. Those of unreachable nodes report nothing.
func countPods(e evidence.Evidence) finding.Finding {
	down := map[string]bool{}
	unseen := 0
	working := 0
	starting := []string{}
	for i := range e.Cluster.Nodes {
		down[e.Cluster.Nodes[i].Name] = evidence.IsDown(e, &e.Cluster.Nodes[i])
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
		f := finding.NewUnknown(finding.SubjectPods, fmt.Sprintf("%d of %d pods are on unreachable nodes", unseen, len(e.Cluster.Pods)))
		f.Next = []string{"to see which nodes are unreachable: kelp status"}
		return f
	}
	if len(starting) > 0 {
		return finding.Finding{Level: finding.Note, Subject: finding.SubjectPods, Text: fmt.Sprintf("%d of %d pods are not ready yet: %s", len(starting), len(e.Cluster.Pods), finding.FirstNames(starting))}
	}
	return finding.NewGood(finding.SubjectPods, "%d of %d pods are ready or have completed", working, len(e.Cluster.Pods))
}

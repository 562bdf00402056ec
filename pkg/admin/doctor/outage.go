package doctor

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/lost"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// settleTime is how long machines get to return after the start of the servers.
const settleTime = 90 * time.Second

// checkOutages says which pods of unreachable nodes move, and when.
func checkOutages(e Evidence, f fleet) (list []Finding) {
	for i := range e.Cluster.Nodes {
		switch n := &e.Cluster.Nodes[i]; {
		case lost.HasReturned(n):
			list = append(list, warning(subjectFailover, "node "+n.Name+" has returned, but is still out of service",
				"kelp removes the taint when its old pods have stopped, and the restores of its volumes have ended", "on the leader: "+componentLog(e, names.LostNodes)))
		case isDown(e, n) && !isLeaving(n, e.Now):
			if found := outageOf(e, f, n); len(found.Details) > 0 {
				list = append(list, found)
			}
		}
	}
	return list
}

func outageOf(e Evidence, f fleet, n *corev1.Node) Finding {
	early := !e.Config.Failover.Disable && e.Failover.dead[n.Name] && f.canFailOver(n.Name)
	justStarted := e.Status != nil && e.Now.Sub(e.Status.Started) < settleTime
	settling := !e.Config.Failover.Disable && justStarted && e.Failover.silent[n.Name] && f.canFailOver(n.Name)
	needsPerson := len(e.Failover.volumes[n.Name]) > 0
	fates := namesByFate{}
	for _, p := range e.Failover.pods[n.Name] {
		switch {
		case p.workload == gatewayWorkload:
		case e.Failover.silent[n.Name] && followsStandby(e, f, n.Name, p):
			fates.add("pods that move to their standby copy within about 60s", p.name)
		case p.until != "":
			needsPerson = needsPerson || p.until == untilLost
			fates.add("pods that wait until "+p.until, p.name)
		case p.deleted:
			fates.add("pods that already have a replacement", p.name)
		case p.early && early:
			fates.add("pods that move within about 30s", p.name)
		case p.early && settling:
			fates.add("pods that move within about 90s of the start of the servers", p.name)
		default:
			fates.add("pods that move "+evictionTime(e.Now, n, p.toleration), p.name)
		}
	}
	found := warning(subjectFailover, "node "+n.Name+" is unreachable", "")
	found.Details = append(fates.lines(), backupAges(e, n.Name)...)
	switch {
	case machineIsUp(e, n.Name):
		found.Text = "node " + n.Name + " sends no heartbeats, but its machine is up and can still run its pods"
	case machines.IsLost(n):
		found.Text, found.Next = "node "+n.Name+" is declared lost", []string{"for its volumes: " + command("kelp", "node", "lost", n.Name)}
	case needsPerson:
		found.Next = []string{declareLost(n.Name)}
	}
	return found
}

// evictionTime says when a toleration ends. Kubernetes taints nodes slowly if many are unreachable.
func evictionTime(now time.Time, n *corev1.Node, toleration time.Duration) string {
	for _, t := range n.Spec.Taints {
		if t.MatchTaint(&unreachableTaint) && t.TimeAdded != nil {
			return "in about " + duration.HumanDuration(max(t.TimeAdded.Add(toleration).Sub(now), time.Second))
		}
	}
	return duration.HumanDuration(toleration) + " after Kubernetes taints the node"
}

func machineIsUp(e Evidence, node string) bool {
	return node == e.Config.Node.Name || slices.ContainsFunc(e.Connections, func(c Connection) bool {
		answered := c.Err == "" || refused(c.Err)
		return c.Node == node && !c.PodNetwork && answered
	})
}

func declareLost(node string) string {
	return "if the machine is off and does not return soon: " + command("kelp", "node", "lost", node)
}

// checkStranded reports a pod without a node whose local volume is on one that is down.
func checkStranded(e Evidence, p *corev1.Pod) (_ Finding, found bool) {
	for i := range e.Cluster.Nodes {
		n := &e.Cluster.Nodes[i]
		if isDown(e, n) && slices.ContainsFunc(e.Failover.volumes[n.Name], func(r volumes.Rescue) bool { return usedBy(p, r.Claim) }) {
			return problem(subjectPods, podName(p)+" is Pending: its volume is on node "+n.Name, "that node is unreachable", declareLost(n.Name)).follows(nodeDown(n.Name)), true
		}
	}
	return Finding{}, false
}

// countPods is the finding for pods without known problems. Those of unreachable nodes report nothing.
func countPods(e Evidence) Finding {
	down, unseen, working, starting := map[string]bool{}, 0, 0, []string{}
	for i := range e.Cluster.Nodes {
		down[e.Cluster.Nodes[i].Name] = isDown(e, &e.Cluster.Nodes[i])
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
		return unknown(subjectPods, fmt.Sprintf("%d of %d pods are on unreachable nodes", unseen, len(e.Cluster.Pods)))
	}
	if len(starting) > 0 {
		return Finding{Level: Note, Subject: subjectPods, Text: fmt.Sprintf("%d of %d pods are not ready yet: %s", len(starting), len(e.Cluster.Pods), firstNames(starting))}
	}
	return good(subjectPods, "%d of %d pods are ready or have completed", working, len(e.Cluster.Pods))
}

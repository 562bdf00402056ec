package outage

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/lost"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/machines"
)

// settleTime is how long machines get to return after the start of the servers.
const settleTime = 90 * time.Second

// checkOutages says which pods of unreachable nodes move, and when.
func checkOutages(e observe.Evidence, f fleet) (list []issue.Issue) {
	for i := range e.Cluster.Nodes {
		switch n := &e.Cluster.Nodes[i]; {
		case lost.HasReturned(n):
			list = append(list, issue.NewWarning(issue.SubjectFailover, "node "+n.Name+" has returned, but is still out of service",
				"kelp removes the taint when its old pods have stopped, and the restores of its volumes have ended", "on the leader: "+suggest.ComponentLog(e, names.LostNodes)))
		case observe.IsDown(e, n) && !observe.IsLeaving(n, e.Now):
			if found := outageOf(e, f, n); len(found.Details) > 0 {
				list = append(list, found)
			}
		}
	}
	return list
}

func outageOf(e observe.Evidence, f fleet, n *corev1.Node) issue.Issue {
	early := !e.Config.Failover.Disable && e.Failover.Dead[n.Name] && f.canFailOver(n.Name)
	justStarted := e.Status != nil && e.Now.Sub(e.Status.Started) < settleTime
	settling := !e.Config.Failover.Disable && justStarted && e.Failover.Silent[n.Name] && f.canFailOver(n.Name)
	needsPerson := len(e.Failover.Volumes[n.Name]) > 0
	fates := namesByFate{}
	for _, p := range e.Failover.Pods[n.Name] {
		switch {
		case p.Workload == observe.GatewayWorkload:
		case e.Failover.Silent[n.Name] && followsStandby(e, f, n.Name, p):
			fates.add("pods that move to their standby copy within about 60s", p.Name)
		case p.Until != "":
			needsPerson = needsPerson || p.Until == observe.UntilLost
			fates.add("pods that wait until "+p.Until, p.Name)
		case p.Deleted:
			fates.add("pods that already have a replacement", p.Name)
		case p.Early && early:
			fates.add("pods that move within about 30s", p.Name)
		case p.Early && settling:
			fates.add("pods that move within about 90s of the start of the servers", p.Name)
		default:
			fates.add("pods that move "+evictionTime(e.Now, n, p.Toleration), p.Name)
		}
	}
	found := issue.NewWarning(issue.SubjectFailover, "node "+n.Name+" is unreachable", "")
	found.Details = append(fates.lines(), backupAges(e, n.Name)...)
	switch {
	case machineIsUp(e, n.Name):
		found.Text = "node " + n.Name + " sends no heartbeats, but its machine is up and may still run its pods"
	case machines.IsLost(n):
		found.Text = "node " + n.Name + " is declared lost"
		found.Next = []string{"for its volumes: " + suggest.Command("kelp", "node", "lost", n.Name)}
	case needsPerson:
		found.Next = []string{suggest.DeclareLost(n.Name)}
	}
	return found
}

// evictionTime says when a toleration ends. Kubernetes taints nodes slowly if many are unreachable.
func evictionTime(now time.Time, n *corev1.Node, toleration time.Duration) string {
	for _, t := range n.Spec.Taints {
		if t.MatchTaint(&observe.UnreachableTaint) && t.TimeAdded != nil {
			return "in about " + duration.HumanDuration(max(t.TimeAdded.Add(toleration).Sub(now), time.Second))
		}
	}
	return duration.HumanDuration(toleration) + " after Kubernetes taints the node"
}

func machineIsUp(e observe.Evidence, node string) bool {
	return node == e.Config.Node.Name || slices.ContainsFunc(e.Connections, func(c observe.Connection) bool {
		answered := c.Err == "" || observe.Refused(c.Err)
		return c.Node == node && !c.PodNetwork && answered
	})
}

package nodes

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	versions "k8s.io/apimachinery/pkg/util/version"

	"github.com/kelp-project/kelp/pkg/admin/checks/admission"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// Check reports nodes that are not ready or do not accept pods.
func Check(e observe.Evidence) []issue.Issue {
	nodes := e.Cluster.Nodes
	if len(nodes) == 0 && e.Cluster.Errs["nodes"] == "" {
		return []issue.Issue{checkNoNodes(e).Shows(issue.NoReadyNode).Follows(issue.KubeletDown, issue.KelpDown)}
	}
	var list []issue.Issue
	var healthy, leaving int
	rejected := admission.WriteError(e, observe.Heartbeats)
	var silent []string // nodes whose heartbeats the API server rejects
	for i := range nodes {
		if rejected != "" && !nodefacts.Ready(&nodes[i]) && sendsHeartbeats(e, &nodes[i]) {
			silent = append(silent, nodes[i].Name)
			for _, f := range checkNode(e, &nodes[i]) {
				list = append(list, f.Unprinted())
			}
			continue
		}
		found := checkNode(e, &nodes[i])
		if observe.IsLeaving(&nodes[i], e.Now) {
			leaving++
		} else if !slices.ContainsFunc(found, func(f issue.Issue) bool { return f.Level == issue.Problem }) {
			healthy++
		}
		list = append(list, found...)
	}
	if len(silent) > 0 {
		names := strings.Join(silent[:min(len(silent), 5)], ", ")
		if more := len(silent) - 5; more > 0 {
			names += fmt.Sprintf(" and %d others", more)
		}
		list = append(list, issue.NewProblem(issue.SubjectNodes, "the API server rejects the heartbeats of nodes, so they are not ready: "+names, rejected, "solve the problem of the API server first: the kubelets are running"))
	}
	if healthy+leaving == len(nodes) && healthy > 0 {
		list = append(list, issue.NewGood(issue.SubjectNodes, "%d of %d nodes are ready", healthy, len(nodes)))
	}
	return list
}

// checkNoNodes reports why the cluster has no nodes.
func checkNoNodes(e observe.Evidence) issue.Issue {
	const text = "the cluster has no nodes, so no pods can run"
	const join = "kelp token create, then kelp agent on another machine"
	switch {
	case e.Config.Components.DisableAgent:
		return issue.NewProblem(issue.SubjectNodes, text, "this server runs no pods (components.disableAgent), and no agent is registered", join)
	case e.Status == nil:
		return issue.NewProblem(issue.SubjectNodes, text, observe.KelpState(e)+" on this machine", "solve the problem of kelp first")
	}
	return issue.NewProblem(issue.SubjectNodes, text, "the kubelet of this server has not registered its node: "+kubeletCause(e), suggest.ComponentLog(e, names.Kubelet), join)
}

// sendsHeartbeats reports whether the kubelet of a node is running, as far as this machine can see.
func sendsHeartbeats(e observe.Evidence, n *corev1.Node) bool {
	if !nodefacts.Unreachable(n) {
		return false
	}
	if n.Name == e.Config.Node.Name {
		return e.Status != nil
	}
	return slices.ContainsFunc(e.Connections, func(c observe.Connection) bool { return c.Node == n.Name && !c.PodNetwork && c.Responds() })
}

// pressures are the conditions of a node that lacks a resource, with a command that shows its use.
var pressures = []struct {
	condition corev1.NodeConditionType
	command   string
	resource  issue.Resource
}{
	{corev1.NodeDiskPressure, "df -h", issue.Space},
	{corev1.NodeMemoryPressure, "kelp kubectl top pods -A --sort-by=memory", issue.Memory},
	{corev1.NodePIDPressure, "ps -eLf | wc -l", issue.Processes},
}

func checkNode(e observe.Evidence, n *corev1.Node) []issue.Issue {
	if observe.IsLeaving(n, e.Now) {
		return []issue.Issue{{Level: issue.Note, Subject: issue.SubjectNodes, Text: "node " + n.Name + " is about to be removed: an autoscaler has scaled it down"}}
	}
	var list []issue.Issue
	c := nodefacts.Readiness(n)
	// The doctor knows more about its own machine and its connections, but an alert is the same from each server.
	anywhere := observe.Evidence{Now: e.Now, Config: e.Config, Cluster: objects.Cluster{Nodes: e.Cluster.Nodes}}
	anywhere.Config.Node.Name = ""
	lost := func(f, general issue.Issue) issue.Issue {
		general = general.Alerting(issue.NodeLost)
		return ofMachine(f, n.Name).Raise(issue.NodeLost, general.Alert, general.Summary, general.Remedy).Makes(issue.Failing, notReady)
	}
	switch {
	case c == nil:
		f := issue.NewProblem(issue.SubjectNodes, "node "+n.Name+" is not ready", "its kubelet has not reported a status yet", suggest.On(n.Name, "kelp doctor"))
		list = append(list, lost(f, f))
	case c.Status == corev1.ConditionUnknown:
		list = append(list, lost(ofNode(e, n, checkUnreachable(e, n, c)), checkUnreachable(anywhere, n, c)).Shows(issue.MachineDown(n.Name)))
	case e.Failover.Silent[n.Name]:
		const cause = "the machine is down, or the network is interrupted; Kubernetes has not noticed it yet"
		f := issue.NewProblem(issue.SubjectNodes, "node "+n.Name+" responds to no server", cause, suggest.On(n.Name, "kelp doctor"))
		return []issue.Issue{lost(f, f).Shows(issue.MachineDown(n.Name), issue.NodeDown(n.Name))}
	case c.Status == corev1.ConditionFalse:
		list = append(list, lost(ofNode(e, n, checkNotReady(e, n, c)), checkNotReady(anywhere, n, c)))
	}
	for _, p := range pressures {
		c := nodefacts.Condition(n, p.condition)
		if c != nil && c.Status == corev1.ConditionTrue {
			f := issue.NewProblem(issue.SubjectNodes, fmt.Sprintf("node %s has %s: it evicts pods and accepts no new ones", n.Name, p.condition), c.Message, suggest.On(n.Name, p.command))
			f.Next = append(f.Next, "after you have freed enough, the kubelet still waits five minutes; to skip the wait: "+suggest.On(n.Name, "systemctl restart "+observe.UnitOf(e, n.Name)))
			if p.condition == corev1.NodeDiskPressure {
				f.Next = append(f.Next, suggest.Deleting("to delete all images that no container uses, also those that are in no registry", suggest.On(n.Name, "kelp crictl rmi --prune")))
			}
			if nodefacts.Ready(n) {
				f = ofMachine(f, n.Name).Alerting(issue.NodePressure).Makes(issue.Degraded, withProblems)
			} else {
				f = lost(f, f)
			}
			lacks := issue.Lacks(n.Name, p.resource) // another finding that shows it says more
			list = append(list, f.Shows(lacks).Follows(lacks))
		}
	}
	if n.Spec.Unschedulable && !machines.IsScaledDown(n) {
		list = append(list, issue.NewWarning(issue.SubjectNodes, fmt.Sprintf("node %s is cordoned: it accepts no new pods", n.Name), "", "kelp kubectl uncordon "+n.Name))
	}
	return append(list, checkVersion(e, n)...)
}

// ofNode returns the finding about a node that is not ready with what it shows and follows from.
func ofNode(e observe.Evidence, n *corev1.Node, f issue.Issue) issue.Issue {
	if !slices.ContainsFunc(e.Cluster.Nodes, func(other corev1.Node) bool { return nodefacts.Ready(&other) }) {
		f = f.Shows(issue.NoReadyNode)
	}
	if n.Name == e.Config.Node.Name {
		f = f.Follows(issue.KelpDown, issue.RuntimeDown, issue.KubeletDown)
	}
	return f.Shows(issue.NodeDown(n.Name))
}

// checkUnreachable reports why a kubelet stopped sending heartbeats.
func checkUnreachable(e observe.Evidence, n *corev1.Node, c *corev1.NodeCondition) issue.Issue {
	// Heartbeats renew the Lease. The one in the condition can be five minutes older.
	text := fmt.Sprintf("node %s is not ready: no heartbeat from its kubelet for over %s", n.Name, duration.HumanDuration(e.Now.Sub(c.LastTransitionTime.Time)))
	if n.Name == e.Config.Node.Name {
		if e.Status == nil {
			return issue.NewProblem(issue.SubjectNodes, text, observe.KelpState(e)+" on this machine", "solve the problem of kelp first")
		}
		return issue.NewProblem(issue.SubjectNodes, text, kubeletCause(e), suggest.ComponentLog(e, names.Kubelet))
	}
	doctor := suggest.On(n.Name, "kelp doctor")
	lost := suggest.DeclareLost(n.Name)
	if machines.IsLost(n) {
		lost = "it is declared lost; if it never returns: " + suggest.Command("kelp", "node", "evict", n.Name)
	}
	i := slices.IndexFunc(e.Connections, func(c observe.Connection) bool { return c.Node == n.Name && !c.PodNetwork })
	switch {
	case i < 0:
		return issue.NewProblem(issue.SubjectNodes, text, "the machine is down, kelp is not running on it, or the network is interrupted", doctor, lost)
	case e.Connections[i].Silent:
		return issue.NewProblem(issue.SubjectNodes, text, "the kubelet accepts connections but cannot update its status: its process does not respond", doctor)
	case e.Connections[i].Err == "":
		return issue.NewProblem(issue.SubjectNodes, text, "the kubelet accepts connections but cannot update its status: only its log says why", doctor, suggest.On(n.Name, "journalctl -u "+observe.UnitOf(e, n.Name)+" -n 500 | grep "+names.Kubelet))
	case observe.Refused(e.Connections[i].Err) && runsKelp(e, n.Name):
		return issue.NewProblem(issue.SubjectNodes, text, "kelp is running on it, but its kubelet is not", suggest.On(n.Name, "kelp status"), doctor)
	case observe.Refused(e.Connections[i].Err):
		return issue.NewProblem(issue.SubjectNodes, text, "the machine is up, but kelp is not running on it", suggest.On(n.Name, "systemctl start "+observe.UnitOf(e, n.Name)+"; kelp doctor"))
	}
	return issue.NewProblem(issue.SubjectNodes, text, fmt.Sprintf("the machine is down, or the network to %s is interrupted: %s", e.Connections[i].Address, e.Connections[i].Err),
		suggest.Command("ping", observe.HostOf(e.Connections[i].Address), "-c", "3"), doctor, lost)
}

// runsKelp reports whether the API of a server responds.
func runsKelp(e observe.Evidence, node string) bool {
	return slices.ContainsFunc(e.Servers, func(c observe.Connection) bool { return c.Node == node && c.Responds() })
}

// kubeletCause returns why the kubelet of this machine does not update its status.
func kubeletCause(e observe.Evidence) string {
	for _, c := range e.Status.Components {
		runsPods := c.Name == names.Kubelet || c.Name == names.Containerd
		if runsPods && !c.OK() {
			return fmt.Sprintf("%s is %s: %s", c.Name, c.State, c.LastError)
		}
	}
	return "the kubelet is running but cannot update its status; its log says why"
}

// checkNotReady reports why a kubelet says that it is not ready.
func checkNotReady(e observe.Evidence, n *corev1.Node, c *corev1.NodeCondition) issue.Issue {
	log := "journalctl -u " + observe.UnitOf(e, n.Name) + " -n 50"
	if n.Name == e.Config.Node.Name {
		log = suggest.Journal(e)
	}
	cause := c.Message
	next := []string{suggest.On(n.Name, "kelp status"), suggest.On(n.Name, log)}
	switch {
	case n.Spec.PodCIDR == "" && podCIDRsExhausted(e):
		cause = "there is no pod CIDR for it: all subnets of network.clusterCIDRs are assigned to other nodes"
		next = []string{suggest.Deleting("for each machine that no longer exists, delete its Node and pods", "kelp kubectl delete node NAME"), "for more nodes: create a new cluster with a larger --cluster-cidr"}
	case strings.Contains(c.Message, "cni") || strings.Contains(c.Message, "network"):
		cause = "the pod network is not ready: " + c.Message
		if e.Config.Network.Backend == config.BackendNone {
			next = append(next, "with --network=none: install a CNI plugin")
		}
	case strings.Contains(c.Message, "container runtime"), strings.Contains(c.Message, "PLEG"):
		cause = "containerd does not respond: " + c.Message
		next = append(next, suggest.On(n.Name, "kelp crictl info"))
	}
	return issue.NewProblem(issue.SubjectNodes, fmt.Sprintf("node %s reports that it is not ready", n.Name), cause, next...)
}

// podCIDRsExhausted reports whether all pod CIDRs are assigned to nodes. Each node has one of the same
// size.
func podCIDRsExhausted(e observe.Evidence) bool {
	var assigned, bits int
	for i := range e.Cluster.Nodes {
		if r, err := netip.ParsePrefix(e.Cluster.Nodes[i].Spec.PodCIDR); err == nil {
			assigned++
			bits = r.Bits()
		}
	}
	all := e.Config.Network.ClusterCIDRs
	return assigned > 0 && len(all) > 0 && bits >= all[0].Bits() && assigned >= 1<<(bits-all[0].Bits())
}

// checkVersion reports a kubelet that is newer than the API server, or too old for it.
func checkVersion(e observe.Evidence, n *corev1.Node) []issue.Issue {
	if e.Status == nil || !e.Server {
		return nil
	}
	version := n.Status.NodeInfo.KubeletVersion
	server, err := versions.ParseGeneric(e.Status.Version)
	kubelet, kubeletErr := versions.ParseGeneric(version)
	if err != nil || kubeletErr != nil {
		return nil // a development build
	}
	switch {
	case kubelet.Minor() > server.Minor():
		return []issue.Issue{issue.NewProblem(issue.SubjectNodes, fmt.Sprintf("node %s runs %s, which is newer than this server (%s)", n.Name, version, e.Status.Version), "servers must be upgraded before agents", "upgrade this server")}
	case server.Minor()-kubelet.Minor() > 3:
		return []issue.Issue{issue.NewProblem(issue.SubjectNodes, fmt.Sprintf("node %s runs %s, which is too old for %s", n.Name, version, e.Status.Version), "a kubelet may be at most three minor versions older than the API server", "upgrade "+n.Name)}
	}
	return nil
}

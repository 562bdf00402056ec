package nodes

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// Judge returns a verdict for each member of the registry, each Node and each member of etcd, sorted by
// name. It omits the nodes that an autoscaler is removing.
func Judge(e observe.Evidence) (list issue.Verdicts) {
	all := machinesOf(e)
	// The doctor knows more about its own machine and its connections, but a verdict is the same everywhere.
	shared := observe.Evidence{Now: e.Now, Config: e.Config, Cluster: objects.Cluster{Nodes: e.Cluster.Nodes}, Failover: e.Failover}
	shared.Config.Node.Name = ""
	for _, name := range slices.Sorted(maps.Keys(all)) {
		list = append(list, all[name].judge(shared, e.Config.Node.Name))
	}
	return list
}

// machine is all that is known about one machine.
type machine struct {
	observe.Machine
	node        *corev1.Node // can be nil
	etcdProblem string
	isLearner   bool
}

func machinesOf(e observe.Evidence) map[string]*machine {
	all := map[string]*machine{}
	reports := e.AllMachines()
	for _, m := range reports.List {
		all[m.Name] = &machine{Machine: m}
	}
	named := func(name string) *machine {
		if all[name] == nil { // without an error it runs no kelp, and has only its Node to show
			all[name] = &machine{Machine: observe.Machine{Name: name, Err: reports.Err}}
		}
		return all[name]
	}
	for _, member := range e.Datastore.Members {
		if member.Name != "" {
			named(member.Name).etcdProblem = member.Problem
			named(member.Name).isLearner = member.Learner
		}
	}
	for i := range e.Cluster.Nodes {
		n := &e.Cluster.Nodes[i]
		named(n.Name).node = n
		if observe.IsLeaving(n, e.Now) {
			delete(all, n.Name)
		}
	}
	return all
}

// nodeFails reports whether the Node shows that the machine is down or not ready.
func (m *machine) nodeFails(e observe.Evidence) bool {
	if m.node == nil {
		return false
	}
	return !nodefacts.Ready(m.node) || observe.IsDown(e, m.node)
}

// judge returns the verdict about the machine. The asker is the server that has collected the evidence.
func (m *machine) judge(e observe.Evidence, asker string) issue.Verdict {
	v := issue.Verdict{Category: issue.Machine, Kind: "Node", Name: m.Name, Summary: "with problems"}
	var ofNode []issue.Issue
	if m.node != nil {
		ofNode = slices.DeleteFunc(checkNode(e, m.node), func(f issue.Issue) bool { return f.Level != issue.Problem })
	}
	switch {
	case m.nodeFails(e):
		v.Findings = issue.Merge(issue.NodeLost, m.Name, ofNode...)
	case m.Unreachable:
		v.Raise(issue.NodeLost, health.Error, "server "+m.Name+" does not respond to "+asker+": "+m.Err, "kelp doctor")
	default:
		v.Findings = append(issue.Merge(issue.NodePressure, m.Name, ofNode...), m.silence()...)
	}
	if m.etcdProblem != "" {
		v.Findings = append(v.Findings, m.ofMember(e))
	}
	v.Findings = append(v.Findings, reported(m.Machine)...)

	v.State = issue.StateOf(v.Findings)
	if m.nodeFails(e) || m.Unreachable || m.etcdProblem != "" {
		v.State = issue.Failing
		v.Summary = "not ready"
	}
	if m.Joining && v.State == issue.Ready {
		v.State = issue.Starting
	}
	return v
}

// ofMember returns the finding about a member of etcd that does not work. It has its own alert only if
// the machine is not lost.
func (m *machine) ofMember(e observe.Evidence) issue.Issue {
	f := issue.NewProblem(issue.SubjectDatastore, "the etcd member of "+m.Name+" does not work", m.etcdProblem)
	if m.nodeFails(e) || m.Unreachable || m.Joining {
		return f
	}
	f.Next = []string{suggest.On(m.Name, "kelp doctor")}
	if m.isLearner { // no vote is missing
		f.Level = issue.Warning
	}
	return issue.Merge(issue.EtcdMemberFailing, m.Name, f)[0]
}

// silence returns the finding about a machine that gave no report, although nothing says that it is down.
func (m *machine) silence() []issue.Issue {
	if m.Err == "" || m.Joining {
		return nil
	}
	f := issue.NewUnknown(issue.SubjectNodes, "the problems of "+m.Name+" were not checked")
	f.Next = []string{suggest.On(m.Name, "kelp doctor")}
	f.Cause = "it gave no report: " + m.Err
	f.Code = issue.CheckFailed
	f.Object = m.Name
	return []issue.Issue{f}
}

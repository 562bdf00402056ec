package nodes

import (
	"fmt"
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

// What the last line of the status says of a machine.
const (
	notReady     = "not ready"
	withProblems = "with problems"
)

func ofMachine(f issue.Issue, name string) issue.Issue {
	return f.On(issue.Machine, objects.Name{Name: name})
}

// CheckMachines judges each member of the registry, each Node and each member of etcd by what it says and whether it
// responds. It omits the nodes that an autoscaler is removing.
func CheckMachines(e observe.Evidence) (list []issue.Issue) {
	var found issue.Groups
	all := machinesOf(e)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		m := all[name]
		list = append(list, issue.Has(issue.Machine, objects.Name{Name: name}, issue.Ready))
		if m.Joining {
			list[len(list)-1].State = issue.Starting
		}
		for _, f := range slices.Concat(m.checkResponse(e), m.checkMember(e), m.reported(e, all)) {
			key := fmt.Sprint(f.Level, f.Code, f.Object)
			if f.Reporter == "" { // the object is the machine
				key = string(f.Level) + " without report"
			}
			if f.Text == "" {
				list = append(list, f)
			} else {
				found.Add(key, f.OnMachine(name).Follows(issue.DatastoreDown))
			}
		}
	}
	return append(list, found.Issues()...)
}

// checkResponse reports a machine that gave no report, unless its Node shows that it is down.
func (m *machine) checkResponse(e observe.Evidence) []issue.Issue {
	doctor := suggest.On(m.Name, "kelp doctor")
	var f issue.Issue
	switch {
	case m.nodeFails(e):
		return nil
	case m.Unreachable:
		f = ofMachine(issue.NewProblem(issue.SubjectNodes, "server "+m.Name+" does not respond", m.Err, doctor), m.Name)
		f = f.Raise(issue.NodeLost, health.Error, f.Text+" to "+e.Config.Node.Name+": "+m.Err, "kelp doctor").Makes(issue.Failing, notReady)
	case m.Err != "" && !m.Joining:
		f = ofMachine(issue.NewUnknown(issue.SubjectNodes, "the problems of "+m.Name+" were not checked"), m.Name)
		f.Cause = "it gave no report: " + m.Err
		f.Next = []string{doctor}
		f = f.Raise(issue.CheckFailed, health.Warning, f.Cause, doctor).Makes(issue.Unchecked, "")
	default:
		return nil
	}
	if m.etcdProblem != "" || m.Name == e.Config.Node.Name { // the checks of the datastore and of kelp say more
		f = f.Unprinted()
	}
	return []issue.Issue{f}
}

// checkMember judges its member of etcd, which has an alert of its own only if the machine is not lost. The check of
// the datastore says why it does not work.
func (m *machine) checkMember(e observe.Evidence) []issue.Issue {
	if m.etcdProblem == "" {
		return nil
	}
	f := issue.NewProblem(issue.SubjectDatastore, "the etcd member of "+m.Name+" does not work", m.etcdProblem, suggest.On(m.Name, "kelp doctor"))
	f = ofMachine(f, m.Name).Makes(issue.Failing, notReady)
	if m.isLearner { // no vote is missing
		f.Level = issue.Warning
	}
	if !m.nodeFails(e) && !m.Unreachable && !m.Joining {
		f = f.Alerting(issue.EtcdMemberFailing)
	}
	return []issue.Issue{f.Unprinted()}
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
	if e.API.Fault() != "" { // its Nodes can be out of date
		return all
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

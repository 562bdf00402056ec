package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node/floating"
)

// All returns the verdicts about the cluster. On an agent, it returns only that about this machine.
func All(e observe.Evidence) issue.Verdicts {
	e = e.WithoutLeaving().Indexed()
	if !e.Server && (e.API.Err != "" || e.Lacks("nodes")) {
		return append(nodes.Judge(e), unchecked("API", "the Node of this machine"))
	}
	if !e.Server {
		return nodes.Judge(e)
	}
	if e.API.Fault() != "" {
		return withoutAPI(e)
	}
	list := nodes.Judge(e)
	moveForecasts(e, list)
	ofBackups := takeBackupFindings(e, list)
	list = slices.Concat(list, applicationsWithChanges(e), backups.Judge(e, ofBackups), judgeAddresses(e), judgeUpgrades(e), judgeEvidence(e))
	return append(list, judgeChecks(e, list)...)
}

// takeBackupFindings removes from the verdicts about servers what these report about backups, and
// returns it. An agent is trusted only about itself.
func takeBackupFindings(e observe.Evidence, list issue.Verdicts) (taken []issue.Issue) {
	servers := observe.Machines{List: e.AllMachines().Servers()}
	for i := range list {
		v := &list[i]
		if _, isServer := servers.Named(v.Name); !isServer {
			continue
		}
		for _, f := range v.Findings {
			if backups.IsAbout(f) {
				taken = append(taken, f)
			}
		}
		v.Findings = slices.DeleteFunc(v.Findings, backups.IsAbout)
		if v.State == issue.Degraded {
			v.State = issue.StateOf(v.Findings)
		}
	}
	return taken
}

// withoutAPI returns what the machines say about themselves. Objects from a server that is not ready can
// be out of date.
func withoutAPI(e observe.Evidence) issue.Verdicts {
	self := e.Config.Node.Name
	f := issue.NewProblem(issue.SubjectAPI, "the API server is not ready", e.API.Fault(), suggest.On(self, "kelp doctor"))
	api := unchecked("API", "the cluster")
	api.Findings = issue.Merge(issue.APIUnavailable, self, f)
	e.Cluster = objects.Cluster{}

	var down []string
	servers := 1
	for _, m := range e.Machines.Servers() {
		if m.Name != self {
			servers++
		}
		if m.Unreachable {
			down = append(down, m.Name)
		}
	}
	if 2*len(down) < servers {
		return append(nodes.Judge(e), api)
	}
	// This server cannot tell whether the others are down, or work without it.
	const meaning = "the cluster has lost its quorum, or this server is cut off"
	slices.Sort(down)
	count := fmt.Sprintf("%d of %d servers do not respond", len(down), servers)
	quorum := issue.Verdict{Category: issue.Cluster, Kind: KindQuorum, Name: self, State: issue.Failing, Summary: count + " (" + meaning + ")"}
	quorum.Raise(issue.NoQuorum, health.Error, fmt.Sprintf("%s to %s (%s): %s", count, self, strings.Join(down, ", "), meaning), "on each server: kelp doctor")
	list := nodes.Judge(e)
	for i, v := range list {
		if m, _ := e.Machines.Named(v.Name); m.Err != "" {
			list[i].State = issue.Unchecked
			list[i].Findings = nil
		}
	}
	return slices.Concat(issue.Verdicts{quorum, api}, list)
}

// KindQuorum is the kind of the verdict of a server that reaches no majority.
const KindQuorum = "Quorum"

func unchecked(kind, summary string) issue.Verdict {
	return issue.Verdict{Category: issue.Cluster, Kind: kind, Name: issue.SubjectCluster, State: issue.Unchecked, Summary: summary}
}

// judgeEvidence returns a verdict for each source that could not be read.
func judgeEvidence(e observe.Evidence) (list issue.Verdicts) {
	add := func(kind, summary, cause string) {
		v := unchecked(kind, summary)
		v.Raise(issue.CheckFailed, health.Warning, cause, suggest.On(e.Config.Node.Name, "kelp doctor"))
		v.Silenced = len(list) > 0 // they are one alert
		list = append(list, v)
	}
	switch gaps := observe.CheckUnchecked(e); {
	case len(e.Cluster.Errs) > 0:
		add("Objects", allApplications, gaps[0].Text)
	case len(gaps) > 0:
		add("Traffic", "the requests of sites", gaps[0].Text)
	}
	if e.Machines.Err != "" {
		add("Registry", "the list of machines", e.Machines.Err)
	}
	if e.Datastore.Err != "" {
		add("Datastore", "the datastore", "cannot ask the datastore: "+e.Datastore.Err)
	}
	if e.Volumes.Err != "" {
		add("Volumes", "the backups of volumes", "cannot list the backups of volumes: "+e.Volumes.Err)
		list[len(list)-1].Category = issue.Backup
	}
	return list
}

func judgeAddresses(e observe.Evidence) (list issue.Verdicts) {
	for _, a := range e.Floating {
		v := issue.Verdict{Category: issue.Address, Kind: "FloatingAddress", Name: fmt.Sprint(a.Address), State: issue.Ready}
		if a.Node == "" || a.MAC != "" {
			v.State = issue.Failing
			v.Summary = "without a holder"
			raiseUnheld(&v, a, hasServerWithoutNode(e))
		}
		list = append(list, v)
	}
	return list
}

func hasServerWithoutNode(e observe.Evidence) bool {
	return slices.ContainsFunc(e.Machines.List, func(m observe.Machine) bool {
		return m.Server && !slices.ContainsFunc(e.Cluster.Nodes, func(n corev1.Node) bool { return n.Name == m.Name })
	})
}

func raiseUnheld(v *issue.Verdict, a floating.Status, holderCanLackNode bool) {
	if a.MAC == "" && len(a.Claimants) > 0 { // this server may only be unable to see the holder
		return
	}
	severity := health.Error
	if len(a.Services) > 0 { // a tenant can cause it, and must not stop the heartbeat
		severity = health.Warning
	}
	cause := "no machine has this floating address (" + a.Purpose() + ")"
	if a.MAC != "" {
		cause = "a foreign machine with the MAC address " + a.MAC + " uses this floating address (" + a.Purpose() + ")"
	} else if a.Problem != "" && holderCanLackNode { // such a holder is no claimant
		severity = health.Warning
		cause = "this server knows no holder of this floating address (" + a.Purpose() + "), and cannot announce it: " + a.Problem
	}
	v.Raise(issue.AddressUnheld, severity, cause, "kelp doctor")
}

func judgeUpgrades(e observe.Evidence) (list issue.Verdicts) {
	for _, u := range e.Cluster.Upgrades {
		v := ofObject("Upgrade", u.Name, issue.UpgradeFailed, nodes.CheckUpgradeRequest(u, e.Cluster.Upgrades))
		v.Summary = "the " + cmp.Or(strings.ToLower(string(u.Spec.Action)), "upgrade") + " failed"
		list = append(list, v)
	}
	return list
}

// ofObject returns the verdict about an object whose findings are one alert.
func ofObject(kind, name string, code health.Code, findings []issue.Issue) issue.Verdict {
	return issue.Verdict{Category: issue.Cluster, Kind: kind, Name: name, State: issue.StateOf(findings), Findings: issue.Merge(code, name, findings...)}
}

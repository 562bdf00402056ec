package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/admin/verdict/backups"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/admin/verdict/nodes"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node/floating"
)

// All returns the verdicts about the cluster. On an agent, it returns only that about this machine.
func All(e evidence.Evidence) verdict.List {
	e = e.WithoutLeaving()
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
func takeBackupFindings(e evidence.Evidence, list verdict.List) (taken []finding.Finding) {
	servers := evidence.Machines{List: e.AllMachines().Servers()}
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
		if v.State == verdict.Degraded {
			v.State = verdict.StateOf(v.Findings)
		}
	}
	return taken
}

// withoutAPI returns what the machines say about themselves. Objects from a server that is not ready can
// be out of date.
func withoutAPI(e evidence.Evidence) verdict.List {
	self := e.Config.Node.Name
	f := finding.NewProblem(finding.SubjectAPI, "the API server is not ready", e.API.Fault(), suggest.On(self, "kelp doctor"))
	api := unchecked("API", "the cluster")
	api.Findings = finding.Merge(verdict.APIUnavailable, self, f)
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
	quorum := verdict.Verdict{Category: verdict.Cluster, Kind: KindQuorum, Name: self, State: verdict.Failing, Summary: count + " (" + meaning + ")"}
	quorum.Raise(verdict.NoQuorum, health.Error, fmt.Sprintf("%s to %s (%s): %s", count, self, strings.Join(down, ", "), meaning), "on each server: kelp doctor")
	list := nodes.Judge(e)
	for i, v := range list {
		if m, _ := e.Machines.Named(v.Name); m.Err != "" {
			list[i].State = verdict.Unchecked
			list[i].Findings = nil
		}
	}
	return slices.Concat(verdict.List{quorum, api}, list)
}

// KindQuorum is the kind of the verdict of a server that reaches no majority.
const KindQuorum = "Quorum"

func unchecked(kind, summary string) verdict.Verdict {
	return verdict.Verdict{Category: verdict.Cluster, Kind: kind, Name: finding.SubjectCluster, State: verdict.Unchecked, Summary: summary}
}

// judgeEvidence returns a verdict for each source that could not be read.
func judgeEvidence(e evidence.Evidence) (list verdict.List) {
	add := func(kind, summary, cause string) {
		v := unchecked(kind, summary)
		v.Raise(verdict.CheckFailed, health.Warning, cause, suggest.On(e.Config.Node.Name, "kelp doctor"))
		v.Silenced = len(list) > 0 // they are one alert
		list = append(list, v)
	}
	switch gaps := evidence.CheckUnchecked(e); {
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
	if e.ProbesErr != "" {
		add("Probes", "webhooks, DNS and nodes", e.ProbesErr)
	}
	if e.Volumes.Err != "" {
		add("Volumes", "the backups of volumes", "cannot list the backups of volumes: "+e.Volumes.Err)
		list[len(list)-1].Category = verdict.Backup
	}
	return list
}

func judgeAddresses(e evidence.Evidence) (list verdict.List) {
	for _, a := range e.Floating {
		v := verdict.Verdict{Category: verdict.Address, Kind: "FloatingAddress", Name: fmt.Sprint(a.Address), State: verdict.Ready}
		if a.Node == "" || a.MAC != "" {
			v.State = verdict.Failing
			v.Summary = "without a holder"
			raiseUnheld(&v, a, hasServerWithoutNode(e))
		}
		list = append(list, v)
	}
	return list
}

func hasServerWithoutNode(e evidence.Evidence) bool {
	return slices.ContainsFunc(e.Machines.List, func(m evidence.Machine) bool {
		return m.Server && !slices.ContainsFunc(e.Cluster.Nodes, func(n corev1.Node) bool { return n.Name == m.Name })
	})
}

func raiseUnheld(v *verdict.Verdict, a floating.Status, holderCanLackNode bool) {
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
	v.Raise(verdict.AddressUnheld, severity, cause, "kelp doctor")
}

func judgeUpgrades(e evidence.Evidence) (list verdict.List) {
	for _, u := range e.Cluster.Upgrades {
		v := ofObject("Upgrade", u.Name, verdict.UpgradeFailed, nodes.CheckUpgradeRequest(u, e.Cluster.Upgrades))
		v.Summary = "the " + cmp.Or(strings.ToLower(string(u.Spec.Action)), "upgrade") + " failed"
		list = append(list, v)
	}
	return list
}

// ofObject returns the verdict about an object whose findings are one alert.
func ofObject(kind, name string, code health.Code, findings []finding.Finding) verdict.Verdict {
	return verdict.Verdict{Category: verdict.Cluster, Kind: kind, Name: name, State: verdict.StateOf(findings), Findings: finding.Merge(code, name, findings...)}
}

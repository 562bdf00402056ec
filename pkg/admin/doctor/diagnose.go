package doctor

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/checks/network"
	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	"github.com/kelp-project/kelp/pkg/admin/checks/outage"
	"github.com/kelp-project/kelp/pkg/admin/checks/process"
	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/checks/storage"
	"github.com/kelp-project/kelp/pkg/admin/checks/unused"
	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/explain/changes"
	"github.com/kelp-project/kelp/pkg/admin/explain/containers"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// check returns the findings about one subject.
type check func(observe.Evidence) []issue.Issue

// The doctor's own checks give only warnings and notes. A check that can find a problem belongs to the judge,
// so that the status and the alerts know it, too.
var (
	// machineAdvice also works without the API.
	machineAdvice = []check{process.CheckBoot, network.CheckOpenPorts, network.CheckHiddenListeners}
	clusterAdvice = []check{
		network.CheckSearchDomains, unused.CheckStrays, outage.Check, unused.CheckUnused, workloads.CheckRoleSelectors,
		network.CheckOtherLoadBalancers, sites.CheckClosedServices,
		backups.CheckPlace, checkUnattended, nodes.CheckUpgradeRequests, observe.CheckUnchecked,
	}
)

func run(e observe.Evidence, checks []check) (list []issue.Issue) {
	for _, check := range checks {
		list = append(list, check(e)...)
	}
	return list
}

// Diagnose returns what is wrong according to the evidence.
func Diagnose(e observe.Evidence) Report {
	e = e.WithoutLeaving().Indexed()
	r := Report{Node: e.Config.Node.Name, Time: e.Now, Concerns: judge.All(e).Concerns()}
	list := append(judge.Check(e), run(e, machineAdvice)...)
	if e.API.Available() {
		list = withoutContradicted(e, append(list, run(e, clusterAdvice)...))
		list = containers.Explain(e, list)
	} else {
		list = append(list, issue.NewUnknown(issue.SubjectCluster, "nodes, pods, controllers, DNS and network were not checked: the API server is unreachable"))
	}
	r.Findings = changes.AddToFindings(e, judge.Nest(e, confirmed(e, list)))
	return r
}

// confirmed makes a warning of each problem in whose subject the judge finds no problem with the evidence that
// the status has. So neither a check nor an observation of the doctor alone can contradict the status.
func confirmed(e observe.Evidence, list []issue.Issue) []issue.Issue {
	faulty := map[string]bool{}
	for _, f := range judge.Check(e.Judged()) {
		faulty[f.Subject] = faulty[f.Subject] || f.Level == issue.Problem
	}
	for i, f := range list {
		if f.Level == issue.Problem && !faulty[f.Subject] {
			list[i].Level = issue.Warning
		}
	}
	return list
}

// withoutContradicted removes the good results of DNS and of this machine if other checks of them have
// found a fault.
func withoutContradicted(e observe.Evidence, list []issue.Issue) []issue.Issue {
	ownDiskFails := func(s observe.Storage) bool {
		return s.Node == e.Config.Node.Name && len(storage.CheckVolumeDisk(e, s)) > 0
	}
	faulty := map[string]bool{
		issue.SubjectDNS:     slices.ContainsFunc(list, func(f issue.Issue) bool { return f.Subject == issue.SubjectDNS && f.Level == issue.Warning }),
		issue.SubjectMachine: len(nodes.CheckDisks(e)) > 0 || len(e.HiddenListeners) > 0 || slices.ContainsFunc(e.Storage, ownDiskFails),
	}
	return slices.DeleteFunc(list, func(f issue.Issue) bool { return f.Level == issue.Good && faulty[f.Subject] })
}

package doctor

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	"github.com/kelp-project/kelp/pkg/admin/checks/storage"
	"github.com/kelp-project/kelp/pkg/admin/explain/changes"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// Diagnose returns what is wrong according to the evidence.
func Diagnose(e observe.Evidence) Report {
	e.Scope = observe.ForDoctor
	judged := judge.Of(e)
	list := withoutContradicted(e, judged.Findings)
	if !e.API.Available() {
		list = append(list, issue.NewUnknown(issue.SubjectCluster, "nodes, pods, controllers, DNS and network were not checked: the API server is unreachable"))
	}
	return Report{Node: e.Config.Node.Name, Time: e.Now, Concerns: judged.Verdicts.Concerns(), Findings: changes.AddToFindings(judged.Evidence, list)}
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

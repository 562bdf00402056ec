package network

import (
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node/paths"
)

// CheckPaths reports the paths of this node's pods.
func CheckPaths(e observe.Evidence) []issue.Issue {
	report := paths.Report{}
	if e.Paths != nil {
		report = *e.Paths
	} else if p := e.Reported(health.PathBlocked); p.Code != "" {
		report = paths.Report{Problem: &p, Confirmed: true}
	}
	switch p := report.Problem; {
	case p != nil && report.Confirmed && p.Severity == health.Error:
		return []issue.Issue{issue.NewProblem(issue.SubjectNetwork, "the pod network of this node is blocked", p.Cause, p.Remedy).Of(*p).Shows(issue.PathBlocked)}
	case p != nil && report.Confirmed:
		return []issue.Issue{issue.NewWarning(issue.SubjectNetwork, "pods reach only some other nodes", p.Cause, p.Remedy).Of(*p)}
	case p != nil:
		return []issue.Issue{issue.NewWarning(issue.SubjectNetwork, "some connections of pods have just begun to fail; a node or a pod may be starting or stopping", p.Cause, p.Remedy)}
	case !report.NotReady && report.Working() != "":
		return []issue.Issue{issue.NewGood(issue.SubjectNetwork, "pods reach %s", report.Working())}
	}
	return nil
}

package alerts

import (
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/health"
)

// bootExplains reports whether a problem is to be expected, because a machine is still booting. Only the
// boot of the sender explains problems of applications, so that no other machine can silence them.
func (v view) bootExplains(a alert) bool {
	switch a.Code {
	case health.ComponentNotReady, health.WatchFailing:
		if a.Source == fromLeader {
			return v.boots(v.self)
		}
		return v.boots(a.Node)
	case issue.EtcdMemberFailing:
		return v.boots(a.Object)
	case issue.NodeLost:
		return a.Object == v.self && v.boots(v.self)
	case issue.APIUnavailable, issue.AddressUnheld, issue.SiteDown, issue.WorkloadDown, issue.ServiceDown, issue.ClusterProblem:
		return v.boots(v.self)
	}
	return false
}

func (v view) boots(machine string) bool {
	m, found := v.machines.Named(machine)
	return found && m.Report.Booting
}

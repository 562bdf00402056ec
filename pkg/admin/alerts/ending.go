package alerts

import (
	"cmp"
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/health"
)

// covers reports whether the absence of an alert's problem from the view proves that it is gone.
func (v view) covers(a alert) bool {
	if a.Source == fromMachine && v.wasRemoved(a.Node) {
		return true
	}
	return !v.awaitsSuccess(a) && v.hasLookedFor(a)
}

// hasLookedFor reports whether the check that finds the problem of an alert has had all its evidence.
func (v view) hasLookedFor(a alert) bool {
	switch a.Source {
	case fromSurvey:
		_, lost := v.problems[alert{Code: issue.NodeLost, Object: a.Object}.key()]
		needsNode := a.Code == issue.NodePressure || a.Code == issue.CheckFailed || a.Code == issue.EtcdMemberFailing
		hidden := lost && needsNode
		return v.survey.Covers(a.Code) && !hidden
	case fromLeader:
		_, unwatched := v.problems[alert{Code: issue.CheckFailed, Object: a.Object}.key()]
		return !v.newTerm && !unwatched && !v.survey.Has(issue.APIUnavailable) && v.hasChecked(v.leader(), a)
	}
	return v.wasRemoved(a.Node) || v.hasChecked(a.Node, a)
}

func (v view) wasRemoved(machine string) bool {
	return v.survey.Covers(issue.NodeLost) && !slices.Contains(v.survey.Nodes, machine)
}

// awaitsSuccess reports whether an alert is about attempts that have failed, and none has succeeded since.
// A server forgets a failed snapshot when it restarts, and the gateway forgets requests after minutes.
func (v view) awaitsSuccess(a alert) bool {
	switch {
	case isOfSchedule(a.Code):
		return !v.survey.SnapshotsOff && !v.survey.LastSnapshot.After(a.LastSnapshot)
	case v.isUndecided(a):
		return true
	case a.Code == health.VolumeRecreated: // a new leader cannot see the trash of a silent node
		return slices.ContainsFunc(v.machines.List, func(m observe.Machine) bool { return m.Err != "" })
	case a.isOfRequests():
		newestPod, unvisited := v.survey.Unvisited[a.Object]
		return unvisited && newestPod.Before(a.Started)
	}
	return false
}

// isUndecided reports whether the check of an alert can neither confirm its problem nor rule it out.
func (v view) isUndecided(a alert) bool {
	return slices.ContainsFunc(v.survey.Undecided, func(f issue.Issue) bool { return f.Code == a.Code && cmp.Or(f.Object, a.Object) == a.Object })
}

// hasChecked reports whether a machine has answered, and has completed the check that finds the problem
// of an alert.
func (v view) hasChecked(machine string, a alert) bool {
	m, found := v.machines.Named(machine)
	if !found || m.Err != "" || slices.Contains(m.Report.Unsettled, a.Component) {
		return false
	}
	if a.Component == "" && m.Report.Uptime > 0 && m.Report.Uptime < observe.SettleTime { // an earlier release has recorded none
		return false
	}
	return !slices.ContainsFunc(m.Report.Problems, func(p health.Problem) bool {
		isBlind := p.Code == issue.CheckFailed || p.Code == health.DiskUnresponsive
		bothOfSurvey := p.Component == "" && a.Component == ""
		sameCheck := p.Object == a.Object || bothOfSurvey
		return isBlind && sameCheck
	})
}

func isOfSchedule(code health.Code) bool {
	return code == health.SnapshotFailed || code == health.SnapshotOverdue || code == health.SnapshotIncomplete
}

// isOfRequests reports whether an alert is about what the visitors of a site have got.
func (a alert) isOfRequests() bool { return a.Code == issue.SiteDown && a.Component == names.Gateway }

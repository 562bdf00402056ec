package issue

import (
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
)

// NoQuorum is the problem of a server that has no API, and reaches no majority of the servers.
const NoQuorum health.Code = "no-quorum"

// ProblemID identifies a problem of the cluster.
type ProblemID struct {
	Code   health.Code
	Object string
}

// Survey has the verdicts that need an alert, and the evidence on which an alert may end.
type Survey struct {
	// Problems were judged from outside. Reported has what machines say about themselves, by name.
	Problems []health.Problem
	Reported map[string][]health.Problem
	// Roots contains the value of Issue.Root for the Problems that have it.
	Roots map[ProblemID]string
	// Checked are the codes that could be checked in full. A problem with another code may still exist.
	Checked []health.Code
	// Nodes are the names of all machines, if NodeLost was checked.
	Nodes []string
	// SnapshotsOff is set if none are scheduled. LastSnapshot is when the newest successful one was created.
	SnapshotsOff bool
	LastSnapshot time.Time
	// Recovering are the claims whose lost volume is being restored.
	Recovering []string
	// Unvisited has the sites without a recent request that has worked, by ID, with the time at which
	// their newest pod became ready. That time is zero if the pod fails too, or is too new to tell.
	Unvisited map[string]time.Time
	// Unanswered has the IDs of the Services whose ports are unknown, because their pods start or fail, or
	// because a node has not answered.
	Unanswered []string
	// Hosts has a name by which each site can be visited, by ID. Gateways are the pods that can do that.
	Hosts    map[string]string
	Gateways []string
}

// Covers reports whether the survey has all problems with a code.
func (s Survey) Covers(code health.Code) bool { return slices.Contains(s.Checked, code) }

// Has reports whether the survey has a problem with a code.
func (s Survey) Has(code health.Code) bool {
	return slices.ContainsFunc(s.Problems, func(p health.Problem) bool { return p.Code == code })
}

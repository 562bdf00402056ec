package issue

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/health"
)

// State says whether an object works.
type State string

// The states.
const (
	Ready     State = "ready"
	Starting  State = "starting" // it is not ready yet, and nothing is known to be wrong
	Degraded  State = "degraded" // it serves, but has problems
	Failing   State = "failing"  // it does not serve, or some of its paths do not
	Unchecked State = "unknown"  // it could not be checked
)

// Category says in which part of the status a verdict counts.
type Category string

// The categories.
const (
	Site     Category = "site"
	Service  Category = "service" // one that clients outside the cluster or a site need
	Workload Category = "workload"
	Claim    Category = "claim"
	Machine  Category = "machine"
	Backup   Category = "backup"  // the snapshots, or the backups of one claim
	Address  Category = "address" // a floating one
	Cluster  Category = "cluster" // the API, an upgrade, a certificate or all applications
)

// Verdict is the judgement of one object. Status, the doctor, the lists, alerts and metrics only filter
// and print verdicts, so they cannot disagree.
type Verdict struct {
	Category              Category
	Kind, Namespace, Name string
	State                 State
	// Summary is what the last line of the status says of an object that needs attention, such as "not
	// ready", or is empty if the line omits it. Of an unchecked object, it is the name in that line.
	Summary string
	// Hosts are the host names of a site.
	Hosts []string
	// System is set for the workloads in kelp's own namespaces.
	System bool
	// Findings say why the object needs attention. Those with a code become alerts, so they quote nothing
	// that a container wrote.
	Findings []Issue
	// Silenced is set if the owner of the object wants no alerts about it.
	Silenced bool
	// Redundant is set if another verdict already shows the same trouble. Lists of what needs attention omit
	// such a verdict.
	Redundant bool
}

// KindCheck is the kind of a verdict with the problems of a subject that has no verdict of its own, such as
// the cluster DNS.
const KindCheck = "Check"

// ID returns the name of the object in metrics and alerts.
func (v Verdict) ID() string {
	if v.Namespace == "" {
		return v.Name
	}
	return v.Kind + "/" + v.Namespace + "/" + v.Name
}

// Title returns the name by which users know the object. For a site, that is its first host name.
func (v Verdict) Title() string {
	switch {
	case len(v.Hosts) > 0:
		return v.Hosts[0]
	case v.Namespace == "":
		return v.Name
	}
	return v.Namespace + "/" + v.Name
}

// Raise adds a finding that becomes an alert.
func (v *Verdict) Raise(code health.Code, severity health.Severity, cause, remedy string) {
	p := health.Problem{Code: code, Object: v.ID(), Severity: severity, Cause: cause, Remedy: remedy}
	v.Findings = append(v.Findings, FromProblem(p))
}

// StateOf returns the state of an object that still works, and has these findings.
func StateOf(findings []Issue) State {
	switch {
	case slices.ContainsFunc(findings, Issue.NeedsAttention):
		return Degraded
	case slices.ContainsFunc(findings, func(f Issue) bool { return f.Level == Unknown }):
		return Unchecked
	}
	return Ready
}

package verdict

import (
	"github.com/kelp-project/kelp/pkg/health"
)

// State says whether a site, a workload, a claim or a node works.
type State string

// The states.
const (
	Ready     State = "ready"
	Starting  State = "starting" // it is not ready yet, and nothing is known to be wrong
	Degraded  State = "degraded" // it serves, but has problems
	Failing   State = "failing"  // it does not serve, or some of its paths do not
	Unchecked State = "unknown"  // it could not be checked
)

// Verdict is the judgement of one object. Status, the doctor, the lists, alerts and metrics only filter
// and print verdicts, so they cannot disagree.
type Verdict struct {
	Kind, Namespace, Name string
	State                 State
	// Alert has an empty code if the state needs none. Its texts quote nothing that a container wrote.
	Alert health.Problem
}

// ID returns the name of the object in metrics and alerts.
func (v Verdict) ID() string {
	if v.Namespace == "" {
		return v.Name
	}
	return v.Kind + "/" + v.Namespace + "/" + v.Name
}

// Raise sets the alert of the verdict.
func (v *Verdict) Raise(code health.Code, severity health.Severity, cause, remedy string) {
	v.Alert = health.Problem{Code: code, Object: v.ID(), Severity: severity, Cause: cause, Remedy: remedy}
}

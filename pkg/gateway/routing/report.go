package routing

import "fmt"

// ReportKey is the key of a Report, as JSON, in the Secret of a route that has problems. Unlike an event,
// it lasts exactly as long as they do.
const ReportKey = "report"

// Report lists what does not work as an object says.
type Report struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Group is the API group of an IngressRoute, because there are two.
	Group string `json:"group,omitempty"`
	// Failing is set if some or all requests are rejected, or not served.
	Failing  bool     `json:"failing"`
	Problems []string `json:"problems,omitempty"`
	// Unresolved are the references behind some of the problems.
	Unresolved []Reference `json:"unresolved,omitempty"`
}

// Reference is a reference of a route to an object that may not exist, or to a port of a Service.
type Reference struct {
	Kind string `json:"kind"`
	// Namespace is empty for kinds without one, and for a Middleware whose name includes it.
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	Port      string `json:"port,omitempty"`
	// Problem is the entry in Report.Problems that the reference explains.
	Problem string `json:"problem"`
}

// UnresolvedError says that the target of a reference does not exist. Its text is Problem.
type UnresolvedError Reference

// Error returns the problem.
func (e UnresolvedError) Error() string { return e.Problem }

// Errorf returns an UnresolvedError for the reference.
func (r Reference) Errorf(format string, args ...any) error {
	r.Problem = fmt.Sprintf(format, args...)
	return UnresolvedError(r)
}

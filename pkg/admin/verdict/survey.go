package verdict

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/health"
)

// Survey has the verdicts about the cluster that need an alert.
type Survey struct {
	Problems []health.Problem
	// Checked are the codes that could be checked in full. A problem with another code may still exist.
	Checked []health.Code
	Nodes   []string // their names, if NodeLost was checked
}

// Covers reports whether the survey has all problems with a code.
func (s Survey) Covers(code health.Code) bool { return slices.Contains(s.Checked, code) }

// Has reports whether the survey has a problem with a code.
func (s Survey) Has(code health.Code) bool {
	return slices.ContainsFunc(s.Problems, func(p health.Problem) bool { return p.Code == code })
}

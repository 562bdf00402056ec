package observe

import (
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/latest"
)

// surveyTimeout limits the survey of a machine, so that its report arrives within MachinesTimeout.
const surveyTimeout = time.Second

// WithTimeLimit returns a function that runs a check of this machine, which can hang on a disk. If the
// check is late, the function returns its last result and a problem that says so. Only one check runs at
// a time.
func WithTimeLimit(check func() []health.Problem) func() []health.Problem {
	var running singleflight.Group
	var last latest.Value[[]health.Problem]
	return func() []health.Problem {
		done := running.DoChan("", func() (any, error) {
			last.Set(check())
			return nil, nil
		})
		var late []health.Problem
		select {
		case <-done:
		case <-time.After(surveyTimeout):
			late = []health.Problem{lateness(observeLoad())}
		}
		found, _, _ := last.Peek()
		return slices.Concat(found, late)
	}
}

func lateness(l Load) health.Problem {
	cause := strings.Join(append([]string{"the certificates and the last upgrade could not be checked in time"}, l.Shortages()...), "; ")
	return health.Problem{Code: issue.CheckFailed, Object: issue.SubjectMachine, Severity: health.Warning, Cause: cause, Remedy: "kelp doctor"}
}

package evidence

import (
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/latest"
)

const (
	// diskTimeout limits the survey of a machine.
	diskTimeout = 2 * time.Second
	// diskHang is longer than a starved process needs for that survey.
	diskHang = time.Minute
)

// WithTimeLimit returns a function that runs a check of this machine, and also returns if that hangs.
func WithTimeLimit(check func() []health.Problem) func() []health.Problem {
	s := &slowSurvey{load: observeLoad, check: check}
	return s.problems
}

// slowSurvey runs a check that can hang on a disk, and keeps only one thread for it.
type slowSurvey struct {
	check   func() []health.Problem
	load    func() Load
	running singleflight.Group
	began   latest.Value[time.Time]
	last    latest.Value[[]health.Problem]
}

// problems returns the result of the check. If that is late, the last one still holds.
func (s *slowSurvey) problems() []health.Problem {
	done := s.running.DoChan("", func() (any, error) {
		s.began.Set(time.Now())
		s.last.Set(s.check())
		s.began.Set(time.Time{})
		return nil, nil
	})
	var late []health.Problem
	select {
	case <-done:
	case <-time.After(diskTimeout):
		late = []health.Problem{s.lateness()}
	}
	last, _, _ := s.last.Peek()
	return slices.Concat(last, late)
}

// lateness blames a disk only if the check has hung for long, and nothing else explains that.
func (s *slowSurvey) lateness() health.Problem {
	began, _, _ := s.began.Peek()
	shortages := s.load().Shortages()
	hangs := !began.IsZero() && time.Since(began) > diskHang
	if hangs && len(shortages) == 0 {
		return health.Problem{Code: health.DiskFailing, Object: finding.SubjectKelp, Severity: health.Error, Cause: errDisk.Error(), Remedy: "dmesg --level=err,warn | tail"}
	}
	cause := strings.Join(append([]string{"the disks and certificates could not be checked in time"}, shortages...), "; ")
	return health.Problem{Code: verdict.CheckFailed, Object: finding.SubjectMachine, Severity: health.Warning, Cause: cause, Remedy: "kelp doctor"}
}

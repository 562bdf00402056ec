package observe

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
)

func TestHostIsCheckedRarelyWhileItIsWell(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		level := issue.Good
		checked := 0
		h := HostChecks{Inspect: func() []issue.Issue {
			checked++
			return []issue.Issue{{Level: level}}
		}}
		start := time.Now()
		for _, step := range []struct {
			after       time.Duration
			level, seen issue.Level
			checked     int
		}{
			{0, issue.Good, issue.Good, 1},
			{14 * time.Minute, issue.Problem, issue.Good, 1},
			{15 * time.Minute, issue.Problem, issue.Problem, 2},
			{15*time.Minute + 15*time.Second, issue.Good, issue.Problem, 2},
			{15*time.Minute + 30*time.Second, issue.Good, issue.Good, 3},
		} {
			level = step.level
			h.Last(start.Add(step.after))
			synctest.Wait()
			if got := h.Last(start.Add(step.after)); got[0].Level != step.seen || checked != step.checked {
				t.Errorf("after %s: got %s from %d checks, want %s from %d", step.after, got[0].Level, checked, step.seen, step.checked)
			}
		}
	})
}

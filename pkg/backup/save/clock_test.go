package save

import (
	"strings"
	"testing"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
)

func TestSnapshotFromTheFutureHidesNoOverdueOne(t *testing.T) {
	t.Parallel()
	s := NewScheduler(config.Default(), "", "")
	s.outcome.succeeded.Created = time.Now().AddDate(1, 0, 0)
	problems := health.NewTracker("test")
	s.reportSchedule(problems.Context(t.Context()), cron.Every(time.Hour), time.Now().AddDate(0, 0, -1))
	got := problems.Problems()
	if len(got) != 1 || got[0].Code != health.SnapshotOverdue {
		t.Errorf("got %v, want snapshot-overdue", got)
	}
}

func TestPauseAfterFailureFollowsTheDate(t *testing.T) {
	t.Parallel()
	end := NewScheduler(config.Default(), "", "").dateAfter(time.Hour)
	if strings.Contains(end.String(), " m=") {
		t.Errorf("%s has a monotonic reading", end)
	}
}

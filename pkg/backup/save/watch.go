package save

import (
	"context"
	"fmt"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// watchSchedule reports incomplete and overdue snapshots until ctx ends. It runs beside the loop that saves
// them, and touches no disk, because that loop cannot notice that it hangs.
func (s *Scheduler) watchSchedule(ctx context.Context) {
	var spec string
	var since time.Time
	_ = poll.Loop{Every: checkInterval}.Run(ctx, func(ctx context.Context) error { // ends only with ctx
		if current := s.Settings().Schedule; current != spec {
			spec = current
			since = s.now()
		}
		schedule, err := cron.ParseStandard(spec)
		if err != nil {
			return fmt.Errorf("parse snapshots.schedule: %w", err)
		}
		s.reportSchedule(ctx, schedule, since)
		return nil
	})
}

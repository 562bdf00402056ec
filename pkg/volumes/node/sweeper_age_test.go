package node

import (
	"testing"
	"time"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

// runAfterRestart runs a new sweeper on the trash of another one. It keeps entries for a week, and makes a pass
// each hour. The clock shows start at its first pass.
func runAfterRestart(t *testing.T, earlier *Sweeper, start time.Time, uptime time.Duration) {
	t.Helper()
	s := Machine{}.Sweeper(week)
	s.reclaimer = earlier.reclaimer
	s.Ask = allowingAll
	for passed := time.Duration(0); passed <= uptime; passed += time.Hour {
		must(t, s.sweep(t.Context(), start.Add(passed)))
	}
}

func TestStartWithClockAheadExpiresNothing(t *testing.T) {
	t.Parallel()
	s, left := sweeperWith(t, "a")
	runAfterRestart(t, s, time.Now().AddDate(1, 0, 0), 2*day)
	if len(left()) != 1 {
		t.Fatal("the entry expired while the clock was a year ahead")
	}
	runAfterRestart(t, s, time.Now().Add(2*day), 2*day)
	if len(left()) != 1 {
		t.Error("the entry expired after the clock was corrected")
	}
}

func TestTrashExpiresDespiteNightlyReboots(t *testing.T) {
	t.Parallel()
	for name, startOf := range map[string]func(night int) time.Time{
		"correct clock":           func(night int) time.Time { return time.Now().AddDate(0, 0, night) },
		"clock resets with boots": func(int) time.Time { return time.Now().AddDate(-1, 0, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			s, left := sweeperWith(t, "a")
			for night := range 7 {
				runAfterRestart(t, s, startOf(night), 23*time.Hour)
			}
			if len(left()) != 1 {
				t.Fatal("the entry expired before kelp had run for a week")
			}
			runAfterRestart(t, s, startOf(7), 23*time.Hour)
			if len(left()) != 0 {
				t.Error("the entry did not expire")
			}
		})
	}
}

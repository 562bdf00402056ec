package supervisor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/toggle"
)

func TestProblemsKeepTheirTimeUntilTheyEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var repaired atomic.Bool
		began, enabled := time.Now(), toggle.New(true)
		idle := func(ctx context.Context) error { <-ctx.Done(); return nil }
		fault := func(context.Context) error {
			if repaired.Load() {
				return nil
			}
			return fmt.Errorf("broken at %s", time.Now())
		}
		s, err := New([]Component{
			{Name: "failing", Once: true, Run: fault},
			{Name: "slow", Run: idle, Ready: fault},
			{Name: "degraded", Run: idle, Ready: func(ctx context.Context) error {
				if time.Since(began) == 0 {
					return nil
				}
				return health.SnapshotFailed.Wrap(fault(ctx))
			}},
			{Name: "ready", Run: idle, Ready: func(ctx context.Context) error {
				health.Report(ctx, health.MachineCopied, fault(ctx))
				return nil
			}},
			{Name: "disabled", Enabled: enabled, Run: func(ctx context.Context) error {
				health.Report(ctx, health.ConfigInvalid, errors.New("typo"))
				return idle(ctx)
			}},
		}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = s.Run(t.Context()) }()
		poll.Pause(t.Context(), time.Minute)
		var got []string
		for _, p := range s.Snapshot().Problems {
			got = append(got, fmt.Sprint(p.Object, " ", p.Code, " ", p.Since.Sub(began).Truncate(time.Second)))
		}
		want := []string{"failing component-failed 0s", "slow component-not-ready 30s", "degraded snapshot-failed 5s", "ready machine-copied 0s", "disabled config-invalid 0s"}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		repaired.Store(true)
		enabled.Set(false)
		poll.Pause(t.Context(), time.Minute)
		if left := s.Snapshot().Problems; left == nil || len(left) > 0 {
			t.Errorf("got %#v, want an empty list", left)
		}
	})
}

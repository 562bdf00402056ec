package supervisor

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/toggle"
	"github.com/kelp-project/kelp/pkg/internal/watchhealth"
)

func TestWatchThatKeepsFailingDegradesItsComponent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failing := func(ctx context.Context) error {
			for ; ctx.Err() == nil; poll.Pause(ctx, time.Second) {
				watchhealth.Record(ctx, "/api/v1/pods", errors.New("403 Forbidden"))
			}
			return nil
		}
		enabled := toggle.New(true)
		s, err := New([]Component{
			{Name: "probed", Run: failing, Ready: func(context.Context) error { return nil }, Enabled: enabled},
			{Name: "unprobed", Run: failing, Enabled: enabled},
			(&recorder{}).component("other"),
		}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = s.Run(t.Context()) }()
		poll.Pause(t.Context(), time.Minute)
		for _, c := range s.Snapshot().Components {
			if degraded := c.State == Degraded && strings.Contains(c.LastError, "/api/v1/pods keeps failing: 403"); degraded != (c.Name != "other") {
				t.Errorf("%s is %s: %s", c.Name, c.State, c.LastError)
			}
		}
		enabled.Set(false)
		if poll.Pause(t.Context(), 2*watchInterval); !s.Snapshot().Ready() {
			t.Errorf("disabled components are not ready: %+v", s.Snapshot().Components)
		}
	})
}

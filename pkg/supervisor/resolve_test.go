package supervisor

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/kelp-project/kelp/pkg/internal/toggle"
)

func TestCircleThroughAWaitIsRejected(t *testing.T) {
	t.Parallel()
	_, err := New([]Component{
		{Name: "api", After: []string{"keys"}, Run: untilDone},
		{Name: "keys", Waits: []Wait{{For: "api", State: "serving"}}, Run: untilDone},
	}, Options{})
	if err == nil || !strings.Contains(err.Error(), "circular dependency") {
		t.Errorf("got %v", err)
	}
}

// electionAfter makes this server the leader when it is closed.
type electionAfter chan struct{}

func (e electionAfter) OnlyOnLeader(run, ready func(context.Context) error) (_, _ func(context.Context) error) {
	return func(ctx context.Context) error {
		<-e
		return run(ctx)
	}, ready
}

func TestComponentRunsOnTheLeaderWhenEnabledAfterItsWaits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		elected, serving, enabled := make(electionAfter), make(chan struct{}), toggle.New(false)
		var events recorder
		helm := events.component("helm")
		helm.LeaderOnly, helm.Enabled = true, enabled
		helm.OnDisable = func(context.Context) error { events.note("clean up"); return nil }
		helm.Waits = []Wait{{For: "election", State: "serving", Until: func(context.Context) error { <-serving; return nil }}}
		s, err := New([]Component{helm, {Name: "election", Elects: elected, Run: untilDone}}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		var running sync.WaitGroup
		ctx, stop := context.WithCancel(t.Context())
		running.Go(func() { err = s.Run(ctx) })
		for _, step := range []struct {
			do           func()
			events, note string
		}{
			{func() {}, "", "disabled"},
			{func() { close(elected) }, "clean up", "disabled"},
			{func() { enabled.Set(true) }, "clean up", ""},
			{func() { close(serving) }, "clean up,start helm", ""},
			{func() { enabled.Set(false) }, "clean up,start helm,stop helm,clean up", "disabled"},
		} {
			step.do()
			synctest.Wait()
			if got, note := strings.Join(events.events, ","), s.Snapshot().Components[0].Note; got != step.events || note != step.note {
				t.Errorf("events %q and note %q, want %q and %q", got, note, step.events, step.note)
			}
		}
		stop()
		if running.Wait(); err != nil {
			t.Error(err)
		}
	})
}

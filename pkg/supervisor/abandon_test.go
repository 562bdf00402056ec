package supervisor

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/toggle"
)

// slowStarter is a component whose Run ignores its context until the step ends.
type slowStarter struct {
	step  chan struct{}
	ready atomic.Bool
	runs  atomic.Int32
}

func newSlowStarter() *slowStarter { return &slowStarter{step: make(chan struct{})} }

func (s *slowStarter) component(after ...string) Component {
	return Component{Name: "slow", After: after, Run: s.run, Ready: s.probe, AbandonStartAfter: StartGrace}
}

func (s *slowStarter) run(ctx context.Context) error {
	s.runs.Add(1)
	<-s.step
	return untilDone(ctx)
}

func (s *slowStarter) probe(context.Context) error {
	if !s.ready.Load() {
		return errors.New("starting")
	}
	return nil
}

func TestStopDuringAStartThatIgnoresItIsClean(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*Component){
		"component": func(*Component) {},
		"essential": func(c *Component) { c.Essential = true },
		"task":      func(c *Component) { c.Once, c.Ready = true, nil },
	} {
		synctest.Test(t, func(t *testing.T) {
			var events recorder
			slow := newSlowStarter()
			defer close(slow.step)
			c := slow.component("datastore")
			change(&c)
			s, stop := begin(t, []Component{events.component("datastore"), c}, Options{})
			after(time.Minute)
			if err := stop(); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			if events.index("stop datastore") < 0 || state(s, "slow").State != Stopped {
				t.Errorf("%s: the events are %q, and the status is %+v", name, events.events, s.Snapshot())
			}
		})
	}
}

func TestStopWaitsForAStartThatCleansUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var events recorder
		c := newSlowStarter().component("datastore")
		c.Run = func(ctx context.Context) error {
			<-ctx.Done()
			<-time.After(StartGrace / 2)
			events.note("cleaned up")
			return nil
		}
		// The component's turn to stop comes later than its limit.
		late := Component{Name: "late", Wants: []string{"slow"}, WantsLimit: time.Second, Run: func(ctx context.Context) error {
			<-ctx.Done()
			<-time.After(2 * StartGrace)
			return nil
		}}
		_, stop := begin(t, []Component{events.component("datastore"), c, late}, Options{})
		after(time.Minute)
		if err := stop(); err != nil {
			t.Error(err)
		}
		if got := strings.Join(events.events, ", "); got != "start datastore, cleaned up, stop datastore" {
			t.Errorf("the events are: %s", got)
		}
	})
}

func TestComponentThatWasReadyIsNotAbandonedSilently(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		slow := newSlowStarter()
		defer close(slow.step)
		slow.ready.Store(true)
		_, stop := begin(t, []Component{slow.component()}, Options{})
		after(time.Minute)
		slow.ready.Store(false)
		after(time.Minute)
		if err := stop(); !errors.As(err, new(*StopTimeoutError)) {
			t.Errorf("got %v", err)
		}
	})
}

func TestStopIsAbandonedOnlyInAStepThatMayBeLeftOut(t *testing.T) {
	t.Parallel()
	for _, optional := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			slow := newSlowStarter()
			defer close(slow.step)
			slow.ready.Store(true)
			c := slow.component()
			c.AbandonIf = func() bool { return optional }
			_, stop := begin(t, []Component{c}, Options{})
			after(time.Minute)
			if err := stop(); (err == nil) != optional {
				t.Errorf("got %v; the step may be left out: %t", err, optional)
			}
		})
	}
}

func TestStartIsNotAbandonedWhileTheProcessContinues(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		slow := newSlowStarter()
		defer close(slow.step)
		c := slow.component()
		c.Enabled = toggle.New(true)
		_, stop := begin(t, []Component{c}, Options{})
		for _, enabled := range []bool{true, false, true} {
			c.Enabled.Set(enabled)
			after(time.Minute)
		}
		if runs := slow.runs.Load(); runs != 1 {
			t.Errorf("%d calls of Run overlap", runs)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

// A component is ready while it does not run, for example because another server is the leader.
func TestLaterStartOfAReadyComponentIsAbandoned(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		slow := newSlowStarter()
		defer close(slow.step)
		c := slow.component()
		c.Enabled = toggle.New(false)
		s, stop := begin(t, []Component{c}, Options{})
		after(time.Minute)
		if !s.Snapshot().Ready() {
			t.Errorf("the status is %+v", s.Snapshot())
		}
		c.Enabled.Set(true)
		synctest.Wait()
		if err := stop(); err != nil || slow.runs.Load() != 1 {
			t.Errorf("after %d calls of Run: %v", slow.runs.Load(), err)
		}
	})
}

func TestAbandonedStartNeedsAProbeAndAShortLimit(t *testing.T) {
	t.Parallel()
	for want, c := range map[string]Component{
		"no Ready":            {Name: "a", Run: untilDone, AbandonStartAfter: StartGrace},
		"misses its deadline": {Name: "a", Run: untilDone, Ready: untilDone, AbandonStartAfter: stopDeadline},
	} {
		if _, err := New([]Component{c}, Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

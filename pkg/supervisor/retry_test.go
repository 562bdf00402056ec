package supervisor

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestFailedComponentIsRetriedWhileOthersRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var runs []time.Duration
		var works atomic.Bool
		began := time.Now()
		kubelet := Component{Name: "kubelet", Run: func(ctx context.Context) error {
			if runs = append(runs, time.Since(began)); len(runs) < 5 {
				return errors.New("no such device")
			}
			works.Store(true)
			return untilDone(ctx)
		}, Ready: func(context.Context) error {
			if !works.Load() {
				return errors.New("no answer")
			}
			return nil
		}}
		s, stop := begin(t, []Component{
			{Name: "api", Essential: true, Run: untilDone}, kubelet,
			{Name: "node-labels", After: []string{"kubelet"}, Run: untilDone},
			{Name: "manifests", Wants: []string{"node-labels"}, Run: untilDone},
		}, Options{})
		after(500 * time.Millisecond)
		if st := state(s, "kubelet"); st.State != Failing || st.LastError != "no such device" || st.NextTry.Sub(began) != time.Second {
			t.Errorf("after the first failure: %+v", st)
		}
		if st := state(s, "node-labels"); st.State != Waiting || !st.Stuck || !slices.Equal(st.WaitingFor, []string{"kubelet"}) {
			t.Errorf("a component after the failed one: %+v", st)
		}
		for _, name := range []string{"api", "manifests"} {
			if st := state(s, name); st.State != Ready {
				t.Errorf("a component that does not need the failed one: %+v", st)
			}
		}
		after(time.Minute)
		if want := []time.Duration{0, time.Second, 3 * time.Second, 7 * time.Second, 15 * time.Second}; !slices.Equal(runs, want) {
			t.Errorf("ran after %v, want %v", runs, want)
		}
		if !s.Snapshot().Ready() {
			t.Errorf("not all are ready: %+v", s.Snapshot())
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestFailedComponentIsRetriedWhenItsConfigurationChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var revision atomic.Value
		revision.Store("typo")
		s, stop := begin(t, []Component{{Name: "kubelet", Revision: func() string { return revision.Load().(string) }, Run: func(ctx context.Context) error {
			if revision.Load() == "typo" {
				return errors.New("unknown field")
			}
			return untilDone(ctx)
		}}}, Options{})
		after(5 * time.Minute)
		next := state(s, "kubelet").NextTry
		after(time.Until(next) - lastPause + 10*time.Second)
		revision.Store("corrected")
		after(2 * revisionInterval)
		if st := state(s, "kubelet"); st.State != Ready || !st.NextTry.IsZero() {
			t.Errorf("after the correction: %+v", st)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

// The restart comes soon if the component was ready before, and late if its configuration may be
// invalid.
func TestProcessRestartsForAComponentThatNeedsIt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ready    error         // what the probe returns
		lasts    time.Duration // until it fails
		change   time.Duration // until its configuration changes
		restarts time.Duration // after the failure
	}{
		"never ready":         {errors.New("no"), time.Second, time.Hour, 10 * time.Minute},
		"changed":             {errors.New("no"), time.Second, time.Minute, 59 * time.Second},
		"ready for an hour":   {nil, time.Hour, 2 * time.Hour, minRestartDelay},
		"ready for a moment":  {nil, 20 * time.Second, time.Hour, 40 * time.Second},
		"ready, then changed": {nil, 20 * time.Second, 30 * time.Second, 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				restarted := make(chan time.Duration, 1)
				_, stop := begin(t, []Component{{
					Name: "kubelet", RestartDelay: 10 * time.Minute, Ready: func(context.Context) error { return c.ready },
					Run: func(context.Context) error {
						<-time.After(c.lasts)
						return RestartRequired(errors.New("it ended"))
					},
					Revision: func() string {
						if time.Since(began) < c.change {
							return "old"
						}
						return "new"
					},
				}}, Options{Restart: func() { restarted <- time.Since(began) }})
				if got, want := <-restarted-c.lasts, c.restarts; got != want {
					t.Errorf("the process restarts %s after the failure, want %s", got, want)
				}
				if err := stop(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestExitRequestFailsOnlyItsComponent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		park := make(chan struct{})
		var s *Supervisor
		accepted := make(chan bool, 2)
		components := []Component{
			{Name: "api", Essential: true, Run: untilDone},
			// Upstream requests the exit on the goroutine of Run, which then never returns.
			{Name: "kubelet", Run: func(context.Context) error {
				accepted <- s.Fail("api", errors.New("exit"))
				accepted <- s.Fail("kubelet", errors.New("no CSINode"))
				<-park
				return nil
			}},
		}
		s, err := New(components, Options{Restart: func() {}})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- s.Run(ctx) }()
		after(stopDeadline + time.Second)
		if <-accepted || !<-accepted {
			t.Error("want the request of the API rejected, and that of the kubelet accepted")
		}
		if st := state(s, "kubelet"); st.State != Failing || st.LastError != "no CSINode" || state(s, "api").State != Ready {
			t.Errorf("%+v", s.Snapshot())
		}
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("the blocked goroutine prevents the stop: %v", err)
		}
		close(park)
	})
}

func TestFailureIsFinalIfTheProcessCannotRestart(t *testing.T) {
	t.Parallel()
	s, err := New([]Component{{Name: "kubelet", Run: func(context.Context) error { return RestartRequired(errors.New("it ended")) }}}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Run(t.Context()); err == nil || !strings.HasPrefix(err.Error(), "kubelet: it ended") {
		t.Errorf("got %v", err)
	}
}

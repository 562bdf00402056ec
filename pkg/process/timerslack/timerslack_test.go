package timerslack

import (
	"context"
	"fmt"
	"os/exec"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/tests/need"
)

func awaitSlack(t *testing.T, want time.Duration) {
	t.Helper()
	err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		slack, err := ownSlack()
		if err == nil && slack != want {
			return fmt.Errorf("the slack is %s, want %s", slack, want)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestNoChildInheritsTheSlack(t *testing.T) {
	need.Privileges(t)
	precise, err := ownSlack()
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- Merger{}.Run(ctx) }()
	for range 2 {
		awaitSlack(t, idleSlack)
		var children sync.WaitGroup
		for range 20 {
			children.Go(func() {
				// 0 selects the default, which a child also inherits.
				out, err := exec.CommandContext(ctx, "/bin/sh", "-c", "f=/proc/self/timerslack_ns; cat $f; echo 0 >$f; cat $f").Output()
				if want := fmt.Sprintf("%d\n%[1]d\n", precise.Nanoseconds()); err != nil || string(out) != want {
					t.Errorf("a child has the slack %q, want %q: %v", out, want, err)
				}
			})
		}
		children.Wait()
	}
	awaitSlack(t, idleSlack)
	stop()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	awaitSlack(t, precise)
}

func TestExpectedWorkHasPreciseTimers(t *testing.T) {
	need.Privileges(t)
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go func() { _ = Merger{}.Run(ctx) }() // the slack shows its result
		check := func(pause time.Duration, isMerged bool) {
			t.Helper()
			poll.Pause(ctx, pause)
			if slack, err := ownSlack(); err != nil || (slack == idleSlack) != isMerged {
				t.Errorf("after %s more, the slack is %s: %v", pause, slack, err)
			}
		}
		check(5*loadPeriod, true)
		ExpectWork()
		defer workEnd.Store(nil) // it has the time of this bubble
		check(workTime-poll.Interval, false)
		check(5*loadPeriod, true)
	})
}

func TestDisabledMergerLeavesTimersPrecise(t *testing.T) {
	need.Privileges(t)
	for _, disabled := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			go func() { _ = Merger{Disabled: disabled}.Run(ctx) }() // the slack shows its result
			poll.Pause(ctx, 5*loadPeriod)
			if slack, err := ownSlack(); err != nil || (slack == idleSlack) == disabled {
				t.Errorf("disabled is %t, and the slack is %s: %v", disabled, slack, err)
			}
		})
	}
}

func TestOneCollectionIsNoLoad(t *testing.T) {
	before := load{at: time.Now(), cpu: time.Hour}
	for used, want := range map[time.Duration]bool{400 * time.Millisecond: false, 900 * time.Millisecond: true} {
		now := load{at: before.at.Add(loadPeriod), cpu: before.cpu + used}
		if got := now.busySince(before); got != want {
			t.Errorf("with %s of CPU time, busy is %v", used, got)
		}
	}
}

func TestRequestsEndTheSlack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), loadPeriod)
		var client sync.WaitGroup
		defer client.Wait()
		defer cancel()
		client.Go(func() {
			for ctx.Err() == nil {
				CountRequest()
				poll.Pause(ctx, loadPeriod/busyRequests/10)
			}
		})
		awaitWork(ctx)
		if ctx.Err() != nil {
			t.Error("the process counts as idle")
		}
	})
}

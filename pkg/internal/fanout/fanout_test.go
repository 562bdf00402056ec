package fanout

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

var errRefused = errors.New("connection refused")

func greet(ctx context.Context, machine string) (string, error) {
	switch machine {
	case "silent":
		<-ctx.Done()
		return "", ctx.Err()
	case "off":
		return "", errRefused
	}
	return "hello from " + machine, ctx.Err()
}

func TestEachMachineGetsAnAnswerOrAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := Ask(t.Context(), []string{"silent", "off", "a"}, time.Second, greet)
		want := []Answer[string, string]{
			{Machine: "silent", Err: context.DeadlineExceeded},
			{Machine: "off", Err: errRefused},
			{Machine: "a", Value: "hello from a"},
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestSilentMachinesDoNotUseUpTheTimeOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		machines := append(slices.Repeat([]string{"silent"}, 2*parallel), "a")
		last := Ask(t.Context(), machines, time.Second, greet)[2*parallel]
		if last.Err != nil {
			t.Errorf("the last machine got no time: %v", last.Err)
		}
	})
}

func TestWithoutTimeoutOnlyTheContextEndsQuestions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		got := Ask(ctx, []string{"a", "silent"}, 0, greet)
		if got[0].Err != nil || got[1].Err == nil {
			t.Errorf("got %v, want an error only for the silent machine", got)
		}
	})
}

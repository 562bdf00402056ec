package supervisor

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyTheWaitForWantsHasALimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, stop := begin(t, []Component{
			{Name: "never", Run: untilDone, Ready: func(context.Context) error { return errors.New("denied") }},
			{Name: "short", Run: untilDone, Wants: []string{"never"}, WantsLimit: time.Second},
			{Name: "default", Run: untilDone, Wants: []string{"never"}},
			{Name: "requires", Run: untilDone, After: []string{"never"}, Wants: []string{"short"}, WantsLimit: time.Second},
		}, Options{})
		for _, want := range [][3]State{{Ready, Waiting, Waiting}, {Ready, Ready, Waiting}} {
			after(wantsLimit - time.Minute)
			if got := [3]State{state(s, "short").State, state(s, "default").State, state(s, "requires").State}; got != want {
				t.Errorf("states are %v, want %v", got, want)
			}
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

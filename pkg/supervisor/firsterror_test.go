package supervisor

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestRetryKeepsFirstErrorUntilConfigurationChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var ran atomic.Bool
		var revision atomic.Value
		revision.Store("old")
		s, stop := begin(t, []Component{{
			Name:     "kubelet",
			Revision: func() string { return revision.Load().(string) },
			Ready:    func(context.Context) error { return errors.New("no response") },
			Run: func(context.Context) error {
				if ran.Swap(true) {
					panic("duplicate metrics")
				}
				return errors.New("no such device")
			},
		}}, Options{})
		after(5 * time.Minute)
		if got := state(s, "kubelet").Failure; !strings.HasPrefix(got, "panic: duplicate metrics (first error: no such device)\n") {
			t.Errorf("after retries: %s", got)
		}
		revision.Store("new")
		after(5 * time.Second)
		if got := state(s, "kubelet").Failure; strings.Contains(got, "no such device") {
			t.Errorf("with another configuration: %s", got)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

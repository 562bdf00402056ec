package disk

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func TestHangOfAMonthTakesFewThreadsAndEndsWithTheCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := Request{Dir: t.Name(), Limit: Patience}
		began := time.Now()
		back := make(chan struct{})
		var calls atomic.Int32
		call := func() (int, error) {
			calls.Add(1)
			<-back
			return 7, nil
		}
		for time.Since(began) < 30*24*time.Hour {
			_, err := Ask(t.Context(), r, call)
			if h, ok := errors.AsType[*HangError](err); !ok || !h.Since.Equal(began) {
				t.Fatalf("after %s: %#v", time.Since(began), err)
			}
			poll.Pause(t.Context(), time.Minute)
		}
		if calls.Load() > 100 {
			t.Errorf("%d calls wait", calls.Load())
		}
		close(back)
		synctest.Wait()
		if got, err := Ask(t.Context(), r, call); got != 7 || err != nil {
			t.Errorf("after the disk has returned: %d, %v", got, err)
		}
	})
}

func TestReplacedMountIsUsedWhileTheOldOneHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := Request{Dir: t.Name(), Limit: Patience}
		if _, err := Ask(t.Context(), r, func() (any, error) { return <-t.Context().Done(), nil }); err == nil {
			t.Fatal("the old mount does not hang")
		}
		err := poll.Until(t.Context(), 2*time.Minute, func(ctx context.Context) error {
			_, err := Ask(ctx, r, func() (any, error) { return nil, nil })
			return err
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestStopNeitherWaitsForADiskNorBlamesIt(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	r := Request{Dir: t.Name(), Limit: time.Hour}
	_, err := Ask(ctx, r, func() (any, error) {
		stop()
		return <-t.Context().Done(), nil
	})
	if !errors.Is(err, context.Canceled) || r.hanging() {
		t.Errorf("error %v, hanging: %t", err, r.hanging())
	}
}

package poll

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containerd/log"
	"github.com/sirupsen/logrus"

	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

func TestLoopBatchesChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		began, changed := time.Now(), wakeup.New()
		var passes []time.Duration
		err := Loop{Changed: changed, Settle: time.Second}.RunTimed(ctx, func(context.Context) (time.Duration, error) {
			passes = append(passes, time.Since(began))
			switch len(passes) {
			case 1:
				return time.Minute, nil
			case 2:
				changed.Send()
				time.AfterFunc(time.Second/2, changed.Send)
			}
			return 0, nil
		})
		if want := []time.Duration{0, time.Minute, time.Minute + time.Second}; err != nil || !slices.Equal(passes, want) {
			t.Errorf("passes after %v with %v, want %v", passes, err, want)
		}
	})
}

func TestLoopRunsDuringConstantChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second+time.Millisecond)
		defer cancel()
		changed, passes := wakeup.New(), 0
		var sending sync.WaitGroup
		defer sending.Wait()
		sending.Go(func() {
			for ; ctx.Err() == nil; Pause(ctx, 10*time.Millisecond) {
				changed.Send()
			}
		})
		err := Loop{Changed: changed, Settle: time.Second}.Run(ctx, func(context.Context) error {
			passes++
			return nil
		})
		if err != nil || passes < 9 || passes > 11 {
			t.Errorf("%d passes in 10 s with %v, want one per second", passes, err)
		}
	})
}

func TestLoopBacksOffAndLogsEachNewErrorOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var logged strings.Builder
		logger := logrus.New()
		logger.SetOutput(&logged)
		ctx := log.WithLogger(t.Context(), logrus.NewEntry(logger))
		a, b := errors.New("a"), errors.New("b")
		results := []error{a, a, a, b, nil, b, Permanent(io.EOF)}
		var reported []error
		var seconds []float64
		began := time.Now()
		loop := Loop{
			Every: time.Minute, Backoff: Backoff{time.Second, 3 * time.Second}, Warning: "failed to test",
			Report: func(err error) { reported = append(reported, err) },
		}
		err := loop.Run(ctx, func(context.Context) error {
			seconds = append(seconds, time.Since(began).Seconds())
			return results[len(seconds)-1]
		})
		if err != io.EOF {
			t.Errorf("got %#v, want the permanent error without its mark", err)
		}
		if want := []float64{0, 1, 3, 6, 9, 69, 70}; !slices.Equal(seconds, want) {
			t.Errorf("passes after %v seconds, want %v", seconds, want)
		}
		if !slices.Equal(reported, results[:6]) {
			t.Errorf("reported %v", reported)
		}
		if strings.Count(logged.String(), "failed to test") != 3 {
			t.Errorf("want warnings for a, b, and b after the success:\n%s", &logged)
		}
	})
}

func TestRetryEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct{ third, want error }{{nil, nil}, {Permanent(io.EOF), io.EOF}, {io.EOF, context.DeadlineExceeded}} {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			attempts := 0
			err := Retry(ctx, "", Backoff{}, func(context.Context) error {
				attempts++
				if attempts < 3 {
					return io.ErrUnexpectedEOF
				}
				return c.third
			})
			cancel()
			if err != c.want || attempts != 3 {
				t.Errorf("got %v after %d attempts, want %v after 3", err, attempts, c.want)
			}
		}
	})
}

package earlygc

import (
	"context"
	"errors"
	"os"
	"runtime"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func delayed() bool {
	sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64() == firstTarget
}

var delayedAtStart bool

func TestMain(m *testing.M) {
	delayedAtStart = delayed()
	m.Run()
}

func TestOnlyTheFirstCollectionIsDelayed(t *testing.T) {
	if want := os.Getenv("GOGC") == ""; delayedAtStart != want {
		t.Errorf("the first collection was delayed: %t, want %t", delayedAtStart, want)
	}
	runtime.GC()
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		if delayed() {
			return errors.New("the target was not restored")
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
}

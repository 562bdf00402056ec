package queuemetrics_test

import (
	"bytes"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/util/workqueue"
	"k8s.io/component-base/metrics/legacyregistry"

	// The provider of queuemetrics must be set before that of upstream, as in kelp.
	_ "k8s.io/component-base/metrics/prometheus/workqueue"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	_ "github.com/kelp-project/kelp/pkg/process/queuemetrics"
)

// values returns the metrics of a queue.
func values(t *testing.T, queue string) map[string]float64 {
	t.Helper()
	families, err := legacyregistry.DefaultGatherer.Gather()
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if name, ok := strings.CutPrefix(f.GetName(), "workqueue_"); ok && m.GetLabel()[0].GetValue() == queue {
				found[name] = m.GetGauge().GetValue() + m.GetCounter().GetValue() + m.GetHistogram().GetSampleSum()
			}
		}
	}
	return found
}

func updating(t *testing.T) bool {
	t.Helper()
	var goroutines bytes.Buffer
	if err := pprof.Lookup("goroutine").WriteTo(&goroutines, 2); err != nil {
		t.Fatal(err)
	}
	return strings.Contains(goroutines.String(), "updateUnfinishedWorkLoop")
}

func TestQueuesHaveMetricsWithoutTimers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[string]{Name: "tested"})
		defer q.ShutDown()
		synctest.Wait() // until the goroutine waits for its timer
		if !updating(t) {
			t.Fatal("upstream no longer updates the metrics of each queue: remove this package")
		}
		for _, item := range []string{"first", "second", "third"} {
			q.Add(item)
		}
		poll.Pause(t.Context(), time.Second)
		if updating(t) {
			t.Error("the goroutine with the timer has not ended")
		}
		first, _ := q.Get()
		poll.Pause(t.Context(), 2*time.Second)
		second, _ := q.Get()
		poll.Pause(t.Context(), 3*time.Second)
		got := values(t, "tested")
		for name, want := range map[string]float64{
			"depth": 1, "adds_total": 3, "queue_duration_seconds": 4, "work_duration_seconds": 0, "unfinished_work_seconds": 8, "longest_running_processor_seconds": 5,
		} {
			if value, exists := got[name]; !exists || value != want {
				t.Errorf("with two busy workers, %s is %v, want %v", name, value, want)
			}
		}
		q.Done(second)
		if got := values(t, "tested"); got["work_duration_seconds"] != 3 || got["unfinished_work_seconds"] != 5 || got["longest_running_processor_seconds"] != 5 {
			t.Errorf("with one busy worker, the metrics are %v", got)
		}
		q.Done(first)
		if got := values(t, "tested"); got["work_duration_seconds"] != 8 || got["unfinished_work_seconds"] != 0 {
			t.Errorf("without busy workers, the metrics are %v", got)
		}
	})
}

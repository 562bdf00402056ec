package queuemetrics

import (
	"slices"
	"sync"
	"time"

	"k8s.io/component-base/metrics"
)

// works has the *work of each queue by name. Queues can share a name.
var works sync.Map

func workOf(name string) *work {
	w, _ := works.LoadOrStore(name, &work{})
	return w.(*work)
}

// work is the unfinished work of a queue. It is safe for concurrent use.
type work struct {
	mu      sync.Mutex
	started []time.Time // one for each busy worker
}

func (w *work) start(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.started = append(w.started, now)
}

// finish removes the worker that has started at about this time.
func (w *work) finish(started time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	nearest := -1
	for i, t := range w.started {
		if nearest < 0 || t.Sub(started).Abs() < w.started[nearest].Sub(started).Abs() {
			nearest = i
		}
	}
	if nearest >= 0 {
		w.started = slices.Delete(w.started, nearest, nearest+1)
	}
}

// ages returns how long all workers together and the slowest one have been busy.
func (w *work) ages(now time.Time) (total, longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.started {
		total += now.Sub(t)
		longest = max(longest, now.Sub(t))
	}
	return total, longest
}

var (
	unfinished = metrics.NewDesc("workqueue_unfinished_work_seconds", "How many seconds of work has done that "+
		"is in progress and hasn't been observed by work_duration. Large "+
		"values indicate stuck threads. One can deduce the number of stuck "+
		"threads by observing the rate at which this increases.", label, nil, metrics.BETA, "")
	longestRunning = metrics.NewDesc("workqueue_longest_running_processor_seconds", "How many seconds has the longest running "+
		"processor for workqueue been running.", label, nil, metrics.BETA, "")
)

// collector computes the metrics of unfinished work.
type collector struct{ metrics.BaseStableCollector }

var _ metrics.StableCollector = &collector{}

// DescribeWithStability implements metrics.StableCollector.
func (*collector) DescribeWithStability(descriptions chan<- *metrics.Desc) {
	descriptions <- unfinished
	descriptions <- longestRunning
}

// CollectWithStability implements metrics.StableCollector.
func (*collector) CollectWithStability(values chan<- metrics.Metric) {
	now := time.Now()
	works.Range(func(name, w any) bool {
		total, longest := w.(*work).ages(now)
		values <- metrics.NewLazyConstMetric(unfinished, metrics.GaugeValue, total.Seconds(), name.(string))
		values <- metrics.NewLazyConstMetric(longestRunning, metrics.GaugeValue, longest.Seconds(), name.(string))
		return true
	})
}

package queuemetrics

import (
	"runtime"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/util/workqueue"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

func init() { workqueue.SetProvider(provider{}) }

// The metrics have the same names, texts and buckets as upstream's.
var (
	label     = []string{"name"}
	durations = metrics.ExponentialBuckets(10e-9, 10, 10)

	depth = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Name: "workqueue_depth", StabilityLevel: metrics.BETA, Help: "Current depth of workqueue",
	}, label)
	adds = metrics.NewCounterVec(&metrics.CounterOpts{
		Name: "workqueue_adds_total", StabilityLevel: metrics.BETA, Help: "Total number of adds handled by workqueue",
	}, label)
	retries = metrics.NewCounterVec(&metrics.CounterOpts{
		Name: "workqueue_retries_total", StabilityLevel: metrics.BETA, Help: "Total number of retries handled by workqueue",
	}, label)
	latency = metrics.NewHistogramVec(&metrics.HistogramOpts{
		Name: "workqueue_queue_duration_seconds", StabilityLevel: metrics.BETA, Buckets: durations,
		Help: "How long in seconds an item stays in workqueue before being requested.",
	}, label)
	workDuration = metrics.NewHistogramVec(&metrics.HistogramOpts{
		Name: "workqueue_work_duration_seconds", StabilityLevel: metrics.BETA, Buckets: durations,
		Help: "How long in seconds processing an item from workqueue takes.",
	}, label)
)

// register registers the metrics when there is the first queue. The feature gates are set then.
var register = sync.OnceFunc(func() {
	legacyregistry.MustRegister(depth, adds, retries, latency, workDuration)
	legacyregistry.CustomMustRegister(&collector{})
})

// provider implements workqueue.MetricsProvider.
type provider struct{}

// NewDepthMetric returns the number of waiting items. A queue decrements it for each item that it
// passes to a worker.
func (provider) NewDepthMetric(name string) workqueue.GaugeMetric {
	register()
	return depthMetric{depth.WithLabelValues(name), workOf(name)}
}

// NewAddsMetric returns the number of added items.
func (provider) NewAddsMetric(name string) workqueue.CounterMetric {
	register()
	return adds.WithLabelValues(name)
}

// NewLatencyMetric returns the time that items wait.
func (provider) NewLatencyMetric(name string) workqueue.HistogramMetric {
	register()
	return latency.WithLabelValues(name)
}

// NewWorkDurationMetric returns the time that workers need for an item.
func (provider) NewWorkDurationMetric(name string) workqueue.HistogramMetric {
	register()
	return durationMetric{workDuration.WithLabelValues(name), workOf(name)}
}

// NewUnfinishedWorkSecondsMetric returns a metric that ends upstream's updates.
func (provider) NewUnfinishedWorkSecondsMetric(string) workqueue.SettableGaugeMetric {
	return endsUpdates{}
}

// NewLongestRunningProcessorSecondsMetric returns a metric that ends upstream's updates.
func (provider) NewLongestRunningProcessorSecondsMetric(string) workqueue.SettableGaugeMetric {
	return endsUpdates{}
}

// NewRetriesMetric returns the number of retries.
func (provider) NewRetriesMetric(name string) workqueue.CounterMetric {
	register()
	return retries.WithLabelValues(name)
}

type depthMetric struct {
	workqueue.GaugeMetric
	work *work
}

// Dec records that a worker has started.
func (m depthMetric) Dec() {
	m.GaugeMetric.Dec()
	m.work.start(time.Now())
}

type durationMetric struct {
	workqueue.HistogramMetric
	work *work
}

// Observe records that a worker has finished after some seconds.
func (m durationMetric) Observe(seconds float64) {
	m.HistogramMetric.Observe(seconds)
	m.work.finish(time.Now().Add(-time.Duration(seconds * float64(time.Second))))
}

// endsUpdates ends the goroutine that updates it.
type endsUpdates struct{}

// Set is called by a goroutine that does nothing else, twice a second for each queue. The queue
// tolerates that it ends: it is locked with defer, and waits for the goroutine with a WaitGroup.
func (endsUpdates) Set(float64) {
	callers := make([]uintptr, 8)
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers)])
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		if strings.HasSuffix(frame.Function, ".updateUnfinishedWorkLoop") {
			runtime.Goexit()
		}
	}
}

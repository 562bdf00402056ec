package telemetry

import (
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/visits"
)

// noRoute is the label of requests that match no route. Their number is not limited by the routes, so
// nothing about them may be a label.
const noRoute = "none"

// Metrics contains the metrics of the gateway. Their labels are the routes that exist, such as
// HTTPRoute/shop/web, and the statuses of responses.
type Metrics struct {
	troubles *TroubleLog // or nil

	registry  *prometheus.Registry
	requests  *prometheus.CounterVec
	errors    *prometheus.CounterVec
	durations *prometheus.HistogramVec
	active    *prometheus.GaugeVec
	invalid   prometheus.Gauge

	mu     sync.Mutex
	routes map[string]*Route
	none   *Route
}

// Route contains the metrics of a route.
type Route struct {
	name      string
	requests  *prometheus.CounterVec
	durations prometheus.Observer
	active    prometheus.Gauge
	errors    *prometheus.CounterVec
	created   time.Time

	failed, slow allowance // of the TroubleLog

	mu        sync.Mutex
	histories map[routing.Reason]*history
	site      site
	visits    visits.Log
	open      map[*Recorder]struct{} // the requests that have not ended
}

// NewMetrics returns metrics without requests.
func NewMetrics() *Metrics {
	m := &Metrics{
		registry: prometheus.NewRegistry(), routes: map[string]*Route{},
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "kelp_gateway_requests_total", Help: "Requests by route and status. The status 499 means that the client closed the connection.",
		}, []string{"route", "code"}),
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "kelp_gateway_errors_total", Help: "Errors that come from the gateway and not from a backend, by route and reason.",
		}, []string{"route", "reason"}),
		durations: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "kelp_gateway_request_duration_seconds", Help: "Time until the end of the response, by route, without WebSockets.",
			Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30},
		}, []string{"route"}),
		active: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "kelp_gateway_requests_in_flight", Help: "Requests that wait for the end of the response, and open WebSockets, by route.",
		}, []string{"route"}),
		invalid: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "kelp_gateway_invalid_routes", Help: "Routes with a rule that cannot be served. The log of the gateway has the reason.",
		}),
	}
	m.registry.MustRegister(m.requests, m.errors, m.durations, m.active, m.invalid, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.none = m.Route(noRoute)
	return m
}

// Handler serves the metrics.
func (m *Metrics) Handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{MaxRequestsInFlight: 2})
}

// Route returns the metrics of a route.
func (m *Metrics) Route(name string) *Route {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.routes[name]
	if r == nil {
		r = &Route{
			name: name, requests: m.requests.MustCurryWith(prometheus.Labels{"route": name}),
			durations: m.durations.WithLabelValues(name), active: m.active.WithLabelValues(name),
			errors: m.errors.MustCurryWith(prometheus.Labels{"route": name}), created: time.Now(), histories: map[routing.Reason]*history{},
			open: map[*Recorder]struct{}{},
		}
		m.routes[name] = r
	}
	return r
}

// Remove removes the metrics of a route.
func (m *Metrics) Remove(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.requests.DeletePartialMatch(prometheus.Labels{"route": name})
	m.errors.DeletePartialMatch(prometheus.Labels{"route": name})
	m.durations.DeleteLabelValues(name)
	m.active.DeleteLabelValues(name)
	delete(m.routes, name)
}

// AddInvalid changes the number of routes with a rule that cannot be served.
func (m *Metrics) AddInvalid(routes int) { m.invalid.Add(float64(routes)) }

// codes contains the texts of statuses, so that requests need no memory for them.
var codes = func() (texts [1000]string) {
	for i := range texts {
		texts[i] = strconv.Itoa(i)
	}
	return texts
}()

func code(status int) string {
	if status < 0 || status >= len(codes) {
		return "invalid"
	}
	return codes[status]
}

package telemetry

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Recorder is a response that records its status and size.
type Recorder struct {
	http.ResponseWriter
	request     *http.Request
	route       *Route
	log         *AccessLog  // or nil
	troubles    *TroubleLog // or nil
	host        string
	path        requestedPath
	began       time.Time
	entry       *entry // nil without access log
	visit       visit
	answered    atomic.Bool               // whether the response has begun
	wait        time.Duration             // until then
	bodyArrived atomic.Pointer[time.Time] // nil until then, and for an upload
	document    bool                      // whether the response begins like a web page
	status      int
	size        int64
	reason      routing.Reason
	Endpoint    string // address of the backend, for the access log
}

// Record returns a Recorder for a request. Call Done after the response.
func (m *Metrics) Record(w http.ResponseWriter, r *http.Request, log *AccessLog) *Recorder {
	rec := &Recorder{ResponseWriter: w, request: r, route: m.none, log: log, troubles: m.troubles, began: time.Now()}
	rec.host = r.Host
	rec.path = requestedPath{r.URL.Path, r.URL.RawPath}
	if log != nil {
		rec.entry = newEntry(r, rec.began)
	}
	return rec
}

// SetRoute sets the route that serves the request.
func (r *Recorder) SetRoute(route *Route) {
	r.route = route
	r.visit = visitOf(r.request)
	route.active.Inc()
	route.begin(r)
}

// Unwrap returns the original response, for http.ResponseController.
func (r *Recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (r *Recorder) WriteHeader(status int) {
	if status >= 200 || status == http.StatusSwitchingProtocols {
		r.status = status
		r.noteAnswer()
	}
	r.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (r *Recorder) Write(p []byte) (int, error) {
	r.noteAnswer()
	if r.size == 0 {
		r.document = beginsDocument(p)
	}
	n, err := r.ResponseWriter.Write(p)
	r.size += int64(n)
	return n, err
}

func (r *Recorder) noteAnswer() {
	if !r.answered.Swap(true) {
		r.wait = r.waited()
	}
}

func (r *Recorder) ending() ending {
	r.noteAnswer()
	return ending{
		status: r.status, reason: r.reason, wait: r.wait, page: r.gotPage(),
		redirect: r.visit.redirectOf(r.request, r.status, r.Header()), file: r.visit.gotFile(r.status, r.Header()),
	}
}

// Done records the request. Handlers can panic to close the connection, so defer it.
func (r *Recorder) Done() {
	if r.status == 0 {
		r.status = http.StatusOK
	}
	duration := time.Since(r.began)
	if r.route.name != noRoute {
		r.route.active.Dec()
		r.route.end(r, r.ending())
		if r.troubles != nil {
			r.troubles.note(r, duration)
		}
	}
	r.route.requests.WithLabelValues(code(r.status)).Inc()
	if r.status != http.StatusSwitchingProtocols {
		r.route.durations.Observe(duration.Seconds())
	}
	if r.log != nil {
		r.log.write(r, duration)
	}
}

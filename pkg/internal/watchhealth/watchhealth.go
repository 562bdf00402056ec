package watchhealth

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"k8s.io/client-go/rest"
)

const (
	// patience is how long a watch may fail, such as during a restart of the API server.
	patience = 20 * time.Second
	// memory is how long a failure counts without another one. Informers retry within a minute, so the
	// watch has been stopped then.
	memory = 90 * time.Second
)

// Monitor records the watches of some clients. Its zero value is ready for use.
type Monitor struct {
	mu      sync.Mutex
	failing map[string]failure // by the path of the request
}

type failure struct {
	first, last time.Time
	err         error
}

// Observe makes the clients that are created from a configuration report to the Monitor. It forgets
// the failures of earlier clients.
func (m *Monitor) Observe(config *rest.Config) {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.failing)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return transport{m, next} })
}

// Err returns an error for each watch that keeps failing.
func (m *Monitor) Err() error { return m.errAt(time.Now()) }

func (m *Monitor) errAt(now time.Time) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	var list []error
	for _, path := range slices.Sorted(maps.Keys(m.failing)) {
		if f := m.failing[path]; f.last.Sub(f.first) >= patience && now.Sub(f.last) < memory {
			list = append(list, fmt.Errorf("watch %s keeps failing: %w", path, f.err))
		}
	}
	return errors.Join(list...)
}

// record records a request. Informers list before they watch, so a failed list counts, too.
func (m *Monitor) record(path string, watch bool, err error, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f, known := m.failing[path]
	switch {
	case err == nil && watch:
		delete(m.failing, path)
	case err != nil && (watch || known):
		if now.Sub(f.last) >= memory {
			f.first = now
		}
		if m.failing == nil {
			m.failing = map[string]failure{}
		}
		m.failing[path] = failure{f.first, now, err}
	}
}

type transport struct {
	monitor *Monitor
	next    http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(r)
	if r.Method == http.MethodGet && r.Context().Err() == nil {
		failed := err
		if err == nil && response.StatusCode != http.StatusOK {
			failed = errors.New(response.Status)
		}
		t.monitor.record(r.URL.Path, r.URL.Query().Get("watch") == "true", failed, time.Now())
	}
	return response, err
}

// WrappedRoundTripper lets client-go find the transport.
func (t transport) WrappedRoundTripper() http.RoundTripper { return t.next }

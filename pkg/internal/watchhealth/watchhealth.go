package watchhealth

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// patience is how long a watch may fail, such as while the API server starts.
	patience = 20 * time.Second
	// memory is how long a failure counts without another one. Informers retry within a minute, so the
	// watch has been stopped then.
	memory = 90 * time.Second
)

// Monitor records the watches of a component.
type Monitor struct {
	failed    chan struct{}
	announce  func()
	mu        sync.Mutex
	failing   map[string]failure // by the name of the watch
	followers []*Monitor
}

type failure struct {
	first, last time.Time
	err         error
}

type contextKey struct{}

// New returns a Monitor, and a context whose watches report to it.
func New(ctx context.Context) (context.Context, *Monitor) {
	m := &Monitor{failed: make(chan struct{}), failing: map[string]failure{}}
	m.announce = sync.OnceFunc(func() { close(m.failed) })
	return context.WithValue(ctx, contextKey{}, m), m
}

func from(ctx context.Context) *Monitor {
	m, _ := ctx.Value(contextKey{}).(*Monitor)
	return m
}

// Failed returns a channel that is closed at the first failure. Until then, Err returns nil.
func (m *Monitor) Failed() <-chan struct{} { return m.failed }

// Err returns an error for each watch that keeps failing.
func (m *Monitor) Err() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	var list []error
	for _, name := range slices.Sorted(maps.Keys(m.failing)) {
		if f := m.failing[name]; f.last.Sub(f.first) >= patience && time.Since(f.last) < memory {
			list = append(list, fmt.Errorf("watch %s keeps failing: %w", name, f.err))
		}
	}
	return errors.Join(list...)
}

// Share reports the watches of m also to the Monitor of a context, until stop is called. It is for a
// watch that several components use.
func (m *Monitor) Share(ctx context.Context) (stop func()) {
	follower := from(ctx)
	if follower == nil {
		return func() {}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.followers = append(m.followers, follower)
	return sync.OnceFunc(func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		i := slices.Index(m.followers, follower)
		m.followers = slices.Delete(m.followers, i, i+1)
	})
}

// Record records an attempt of a watch that is no informer. After a success, err is nil.
func Record(ctx context.Context, name string, err error) {
	if m := from(ctx); m != nil && ctx.Err() == nil {
		m.record(name, true, err)
	}
}

// Forget forgets the failures of a component whose watches have stopped.
func Forget(ctx context.Context) {
	if m := from(ctx); m != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		clear(m.failing)
	}
}

// record records a request. Informers list after a watch has failed, so a failed list counts, too.
func (m *Monitor) record(name string, watch bool, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, follower := range m.followers {
		follower.record(name, watch, err)
	}
	f, known := m.failing[name]
	switch now := time.Now(); {
	case err == nil && watch:
		delete(m.failing, name)
	case err != nil && (watch || known):
		if now.Sub(f.last) >= memory {
			f.first = now
		}
		m.failing[name] = failure{f.first, now, err}
		m.announce()
	}
}

package health

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// ofState is the source of the problems for which a component has failed or is not ready.
const ofState Code = ""

// Tracker has the current problems of a component. It is safe for concurrent use.
type Tracker struct {
	component string

	mu       sync.Mutex
	bySource map[Code][]Problem
	current  []Problem
}

// NewTracker returns a tracker without problems.
func NewTracker(component string) *Tracker {
	return &Tracker{component: component, bySource: map[Code][]Problem{}}
}

type contextKey struct{}

// Context returns a context with which Report reaches the tracker.
func (t *Tracker) Context(ctx context.Context) context.Context {
	return context.WithValue(ctx, contextKey{}, t)
}

// Report replaces the problems that the component of ctx has reported under a code, which is also that
// of a plain error. Join problems to report several objects, and pass nil to clear them all. The
// component stays ready.
func Report(ctx context.Context, code Code, err error) {
	t, supervised := ctx.Value(contextKey{}).(*Tracker)
	if supervised && ctx.Err() == nil {
		t.update(func() { t.bySource[code] = split(err, code) })
	}
}

// Forget clears all that the component of ctx has passed to Report.
func Forget(ctx context.Context) {
	if t, supervised := ctx.Value(contextKey{}).(*Tracker); supervised {
		t.update(func() { t.bySource = map[Code][]Problem{ofState: t.bySource[ofState]} })
	}
}

// SetError sets the last result of Run or Ready. The fallback is the code of a plain error.
func (t *Tracker) SetError(err error, fallback Code) {
	t.update(func() { t.bySource[ofState] = split(err, fallback) })
}

// Problems returns one problem for each code and object.
func (t *Tracker) Problems() []Problem {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.current)
}

// update changes the sources and merges them. A problem that continues keeps its time.
func (t *Tracker) update(change func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change()
	var merged []Problem
	for _, source := range slices.Sorted(maps.Keys(t.bySource)) {
		for _, p := range t.bySource[source] {
			p = p.Complete(t.component, time.Now())
			same := func(other Problem) bool { return other.Code == p.Code && other.Object == p.Object }
			if i := slices.IndexFunc(t.current, same); i >= 0 {
				p.Since = t.current[i].Since
			}
			if i := slices.IndexFunc(merged, same); i >= 0 {
				merged[i].Cause += "\n" + p.Cause
			} else {
				merged = append(merged, p)
			}
		}
	}
	t.current = merged
}

package deletions

import (
	"context"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/host/fencing"
)

// tracker is the state of a running Recorder. Only one goroutine uses it.
type tracker struct {
	*Recorder
	history *history
	epoch   fencing.Epoch
	// started is the revision of the datastore at the start, and seen that up to which the watch has delivered all.
	started, seen, cursorChecked int64

	namespaces map[string]*activity
	// outside are the recent deletions of cluster-wide objects. A manifest often lists these first.
	outside  []event
	ties     ties
	flushing []*flush
}

// activity is the recent deletions in a namespace.
type activity struct {
	bursts  series
	rate    rate
	retryAt time.Time
	failure error
}

func newTracker(r *Recorder, h *history) *tracker {
	return &tracker{Recorder: r, history: h, namespaces: map[string]*activity{}}
}

// observe records a write, and reports whether it has requested a deletion in a namespace.
func (t *tracker) observe(ctx context.Context, e *clientv3.Event, now time.Time) bool {
	key, revision := string(e.Kv.Key), e.Kv.ModRevision
	ref, isObject := objects.ParseKey(key)
	if !isObject || !isWatched(ref) {
		return false
	}
	namespace := namespaceOf(ref)
	w := write{Ref: ref, before: t.history.plain(ctx, e.PrevKv, revision-1)}
	if e.Type == clientv3.EventTypePut {
		w.after = t.history.plain(ctx, e.Kv, revision)
	}
	seen := event{key: key, revision: revision, at: now}
	if namespace == "" || resourceOf(ref) == helmCharts {
		t.observeOutside(w, seen)
	}
	if namespace == "" {
		return false
	}
	a := t.namespaces[namespace]
	if seen.effect, seen.uid = w.deletion(); seen.effect != none {
		if a == nil {
			a = &activity{}
			t.namespaces[namespace] = a
		}
		a.bursts = a.bursts.add(seen)
		return true
	}
	if a == nil {
		return false
	}
	if b := a.bursts.open(now); b != nil {
		if seen.effect = w.change(); seen.effect != none {
			b.note(seen)
		}
	}
	return false
}

// observeOutside remembers the removal of an object that a snapshot of another namespace can need.
func (t *tracker) observeOutside(w write, e event) {
	if w.after != nil {
		return
	}
	// A snapshot follows its burst by minutes at most.
	for len(t.outside) > 0 && e.at.Sub(t.outside[0].at) > maxBurst {
		t.outside = t.outside[1:]
	}
	t.outside = append(t.outside, e)
}

// deletedBefore returns the deletions whose objects the snapshot of a group of bursts adds to the state before the last.
func (t *tracker) deletedBefore(namespace string, bursts []*burst) (list []event) {
	for _, d := range t.outside {
		ref, _ := objects.ParseKey(d.key)
		if ref.Namespace != namespace && bursts[0].deletions[0].at.Sub(d.at) < burstGap {
			list = append(list, d)
		}
	}
	for _, b := range bursts[:len(bursts)-1] {
		list = append(list, b.deletions...)
	}
	return list
}

// saveAt returns when the waiting bursts of a namespace get their snapshots.
func (a *activity) saveAt() (at time.Time, waits bool) {
	for _, b := range a.bursts {
		if since, waits := b.waitsSince(); waits {
			return slices.MaxFunc([]time.Time{since.Add(settle), a.rate.next(), a.retryAt}, time.Time.Compare), true
		}
	}
	return time.Time{}, false
}

// next returns when a namespace has work: a snapshot, the end of a burst, or the end of its record.
func (a *activity) next() time.Time {
	if at, waits := a.saveAt(); waits {
		return at
	}
	if len(a.bursts) > 0 {
		return a.bursts[0].end()
	}
	return a.rate.refilled
}

func (t *tracker) next() (at time.Time, hasWork bool) {
	for _, a := range t.namespaces {
		if next := a.next(); !hasWork || next.Before(at) {
			at, hasWork = next, true
		}
	}
	return at, hasWork
}

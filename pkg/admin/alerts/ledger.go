package alerts

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/health"
)

const (
	// hold is how long a problem lasts before its alert starts, and is gone before it ends.
	hold = time.Minute
	// maxReturns limits how often the time until the end is multiplied by four.
	maxReturns = 3
	// keepEnded is how long an ended alert is remembered, to notice that it returns.
	keepEnded = 2 * time.Hour
	// keepUntold is how long an ended alert waits for a receiver that is down.
	keepUntold = 24 * time.Hour
	// maxPerCode limits the ledger, and keeps one kind of problem from displacing the others.
	maxPerCode = 500
)

// alert is a problem that has lasted.
type alert struct {
	Code     health.Code     `json:"code"`
	Object   string          `json:"object"`
	Node     string          `json:"node,omitempty"` // empty for a problem of the cluster
	Severity health.Severity `json:"severity"`
	Cause    string          `json:"cause"`
	Causes   int             `json:"causes,omitempty"` // the most that it has had at once
	Remedy   string          `json:"remedy,omitempty"`
	Source   source          `json:"source"`
	Server   string          `json:"server"` // that noticed it; it tells clusters apart
	// Component has found the problem. It is empty for most that were judged from outside.
	Component string `json:"component,omitempty"`
	// Root is the same for the alerts with one cause. It is empty for most codes, and before format 7.
	Root string `json:"root,omitempty"`
	// Subject is what the history says about it. It is empty before format 8.
	Subject subject `json:"subject,omitzero"`
	// LastSnapshot is the newest successful one when an alert about the schedule started.
	LastSnapshot time.Time `json:"lastSnapshot,omitzero"`

	Started time.Time `json:"started"`
	Ended   time.Time `json:"ended,omitzero"`
	Returns int       `json:"returns,omitempty"` // how often it started again soon after its end
	Told    string    `json:"told,omitempty"`    // ID of the receiver that knows the current state
	Version int64     `json:"version"`           // decides between the copies of two servers
}

func (a alert) key() string  { return string(a.Code) + " " + a.Node + " " + a.Object }
func (a alert) firing() bool { return a.Ended.IsZero() }

func (a alert) expired(now time.Time) bool {
	keep := keepEnded
	if a.Told == "" {
		keep = keepUntold
	}
	return !a.firing() && now.Sub(a.Ended) > keep
}

// ledger has the alerts by their keys. It changes only when one starts, ends or is delivered.
type ledger map[string]alert

func (l ledger) put(a alert, now time.Time) {
	a.Version = max(now.UnixMilli(), l[a.key()].Version+1) // also if this server's clock is behind
	l[a.key()] = a
}

// merge takes the newer alerts of another ledger, and drops expired ones.
func (l ledger) merge(other ledger, now time.Time) {
	for key, a := range other {
		if a.Version >= l[key].Version {
			l[key] = a
		}
	}
	maps.DeleteFunc(l, func(_ string, a alert) bool { return a.expired(now) })
}

// filter returns some alerts, errors first.
func (l ledger) filter(selected func(alert) bool) []alert {
	list := slices.DeleteFunc(slices.Collect(maps.Values(l)), func(a alert) bool { return !selected(a) })
	slices.SortFunc(list, func(a, b alert) int {
		return cmp.Or(cmp.Compare(a.Severity, b.Severity), cmp.Compare(a.key(), b.key()))
	})
	return list
}

// timers have the times since which problems are present, are absent, and have more causes, by key.
type timers struct{ present, absent, grown map[string]time.Time }

func newTimers() timers {
	return timers{present: map[string]time.Time{}, absent: map[string]time.Time{}, grown: map[string]time.Time{}}
}

// forgetChanged drops the timers of the alerts that another server has started or ended.
func (t timers) forgetChanged(before, after ledger) {
	for key, a := range after {
		if old, known := before[key]; !known || old.firing() != a.firing() {
			delete(t.present, key)
			delete(t.absent, key)
			delete(t.grown, key)
		}
	}
}

// advance starts and ends alerts. One whose source could not be read stays as it is.
func (t timers) advance(l ledger, v view, now time.Time) {
	count := map[health.Code]int{}
	for key, a := range l {
		if a.firing() {
			count[a.Code]++
			t.present[key] = cmp.Or(t.present[key], a.Started)
		}
	}
	var missed []string
	for key := range t.present {
		if _, found := v.problems[key]; !found {
			t.miss(l, key, v, now)
			missed = append(missed, key)
		}
	}
	for _, key := range missed { // only now is it known which others of its group are ending
		t.endIfDue(l, key, now)
	}
	starting := t.startingGroups(l, v, now)
	for key, a := range v.problems {
		delete(t.absent, key)
		t.present[key] = cmp.Or(t.present[key], now)
		a.Started = t.present[key]
		isDue := now.Sub(a.Started) >= holdOf(a.Code) || starting[a.group()]
		switch old, known := l[key]; {
		case known && old.firing():
			if t.hasWorsened(old, a, now) {
				delete(t.grown, key)
				a.Returns = old.Returns
				a.Causes = max(a.Causes, old.Causes)
				l.put(a, now)
			}
		case v.bootExplains(a):
			delete(t.present, key)
		case isDue && count[a.Code] < maxPerCode:
			if known {
				a.Returns = min(old.Returns+1, maxReturns)
			}
			count[a.Code]++
			l.put(a, now)
		}
	}
}

// hasWorsened reports whether an open alert needs another message: it has become an error, or has had
// one more cause for some time.
func (t timers) hasWorsened(old, current alert, now time.Time) bool {
	key := current.key()
	if current.Causes <= max(old.Causes, 1) {
		delete(t.grown, key)
		return old.Severity == health.Warning && current.Severity == health.Error
	}
	t.grown[key] = cmp.Or(t.grown[key], now)
	return now.Sub(t.grown[key]) >= hold
}

// holdOf returns how long a problem lasts before its alert starts. Checks are often late for a while,
// and an upgrade with its rollback stops a member of etcd twice.
func holdOf(code health.Code) time.Duration {
	switch code {
	case issue.CheckFailed:
		return 3 * hold
	case issue.EtcdMemberFailing:
		return 2 * hold
	}
	return hold
}

// miss starts the timer of a problem that was present before, and is not in the view.
func (t timers) miss(l ledger, key string, v view, now time.Time) {
	delete(t.grown, key)
	a, known := l[key]
	firing := known && a.firing()
	if firing && !v.covers(a) {
		delete(t.absent, key)
		return
	}
	t.absent[key] = cmp.Or(t.absent[key], now)
}

// endIfDue forgets a problem that has been absent long enough, and ends its alert.
func (t timers) endIfDue(l ledger, key string, now time.Time) {
	if _, isAbsent := t.absent[key]; !isAbsent {
		return
	}
	a, known := l[key]
	firing := known && a.firing()
	wait := hold
	if firing {
		wait <<= 2 * a.Returns
	}
	if firing && t.othersAreEnding(l, a, now) {
		wait += hold
	}
	if now.Sub(t.absent[key]) < wait {
		return
	}
	if firing {
		a.Ended, a.Told = t.absent[key], ""
		l.put(a, now)
	}
	delete(t.present, key)
	delete(t.absent, key)
}

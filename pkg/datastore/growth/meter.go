package growth

import (
	"path"
	"sync"
	"time"
)

const (
	// Window is the time for which a write counts.
	Window = periods * period

	periods, period = 10, 30 * time.Second
	// maxNames limits the names of a period. Large writes get as many again, so that small ones cannot hide them.
	maxNames = 1024
	// largeWrite is a size in bytes that leases, events and ordinary pods do not reach.
	largeWrite = 32 << 10

	// The bytes in a Window from which growth is fast: for one object, for large objects of one kind in one namespace,
	// and for small ones, of which a rollout or a large cluster writes many.
	objectLimit, groupLimit, smallGroupLimit = 48 << 20, 100 << 20, 400 << 20
	// minPeriods is the number of periods in which a group must have grown. An installation or a restore ends sooner.
	minPeriods = 3
)

// amount is a sum of writes.
type amount struct{ bytes, writes, periods int64 }

type amounts map[string]amount

func (a amounts) add(name string, size int64) {
	sum, known := a[name]
	limit := maxNames
	if size >= largeWrite {
		limit *= 2
	}
	if known || len(a) < limit {
		a[name] = amount{bytes: sum.bytes + size, writes: sum.writes + 1}
	}
}

// merge adds the amounts of a period.
func (a amounts) merge(other amounts) {
	for name, more := range other {
		sum := a[name]
		sum.bytes += more.bytes
		sum.writes += more.writes
		if more.bytes >= groupLimit/periods/2 {
			sum.periods++
		}
		a[name] = sum
	}
}

func (a amounts) largest() (name string, most amount) {
	for candidate, sum := range a {
		if sum.bytes > most.bytes {
			name, most = candidate, sum
		}
	}
	return name, most
}

// tally contains the writes of a period.
type tally struct {
	start           time.Time
	bytes           int64
	objects, groups amounts // by key, and by the key without the name
}

// Meter sums the recent writes. Its zero value is ready, and it is safe for concurrent use.
type Meter struct {
	mu      sync.Mutex
	tallies [periods]tally
	current int
}

// Add counts a write of size bytes.
func (m *Meter) Add(key string, size int64, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if now.Sub(m.tallies[m.current].start) >= period {
		m.current = (m.current + 1) % periods
		m.tallies[m.current] = tally{start: now, objects: amounts{}, groups: amounts{}}
	}
	t := &m.tallies[m.current]
	t.bytes += size
	t.objects.add(key, size)
	t.groups.add(path.Dir(key), size)
}

// Culprit returns what causes most of the growth. It reports whether the datastore grows fast for such a cause.
func (m *Meter) Culprit(now time.Time) (Culprit, bool) {
	total, objects, groups := m.sum(now)
	key, object := objects.largest()
	if object.bytes >= objectLimit && 2*object.bytes > total {
		return culpritOf(path.Dir(key), path.Base(key), object), true
	}
	prefix, group := groups.largest()
	limit := int64(groupLimit)
	if group.bytes < group.writes*largeWrite {
		limit = smallGroupLimit
	}
	switch {
	case group.bytes >= limit && group.periods >= minPeriods:
		return culpritOf(prefix, "", group), true
	case object.bytes >= objectLimit: // one of several
		return culpritOf(path.Dir(key), path.Base(key), object), true
	}
	return Culprit{}, false
}

// sum returns the writes of the last Window. It leaves out the names if they cannot reach a limit.
func (m *Meter) sum(now time.Time) (total int64, objects, groups amounts) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var recent []tally
	for _, t := range m.tallies {
		if now.Sub(t.start) < Window {
			recent = append(recent, t)
			total += t.bytes
		}
	}
	if total < objectLimit {
		return total, nil, nil
	}
	objects, groups = amounts{}, amounts{}
	for _, t := range recent {
		objects.merge(t.objects)
		groups.merge(t.groups)
	}
	return total, objects, groups
}

package scenario

import (
	"cmp"
	"slices"
	"sync"
	"testing"
	"time"
)

// queue limits how many hosts run at the same time. The tests with the most hosts start first,
// because they take longest.
type queue struct {
	mu      sync.Mutex
	changed *sync.Cond
	free    int
	waiting []*int // hosts of each waiting test, in descending order
}

func newQueue(hosts int) *queue {
	q := &queue{free: hosts}
	q.changed = sync.NewCond(&q.mu)
	return q
}

// Ten hosts keep two processors busy. With more, tests would time out. A test counts as at least
// two hosts: while it starts a server, it needs a processor for itself.
var (
	ownHosts   = newQueue(10)
	sharedHost = newQueue(1) // see SharedServer
)

// next returns the largest waiting test that fits.
func (q *queue) next() *int {
	for _, w := range q.waiting {
		if *w <= q.free {
			return w
		}
	}
	return nil
}

// join pauses the test until it may run. All tests are in the queue before the first one starts.
func (q *queue) join(t *testing.T, hosts int) {
	t.Helper()
	q.mu.Lock()
	q.waiting = append(q.waiting, &hosts)
	slices.SortStableFunc(q.waiting, func(a, b *int) int { return cmp.Compare(*b, *a) })
	q.mu.Unlock()
	t.Parallel()

	q.mu.Lock()
	for q.next() != &hosts {
		q.changed.Wait()
	}
	q.waiting = slices.DeleteFunc(q.waiting, func(w *int) bool { return w == &hosts })
	q.free -= hosts
	q.mu.Unlock()
	q.changed.Broadcast()
	started := time.Now()
	t.Cleanup(func() {
		durations.add(t.Name(), time.Since(started))
		q.mu.Lock()
		q.free += hosts
		q.mu.Unlock()
		q.changed.Broadcast()
	})
}

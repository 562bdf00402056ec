//go:build e2e

package tests

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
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

// Ten hosts keep two processors busy. With more, tests would time out. A test counts as at least two
// hosts: while it starts a server, it needs a processor for itself.
var (
	ownHosts   = newQueue(10)
	sharedHost = newQueue(1) // see sharedServer
)

// needHosts is for tests that boot this many hosts. It must be the first call of a test, instead of
// t.Parallel.
func needHosts(t *testing.T, hosts int) {
	t.Helper()
	if !slices.Contains(mainScenarios, t.Name()) {
		fullOnly(t)
	}
	ownHosts.join(t, max(hosts, 2))
}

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

// timings are the durations of tests, without their time in the queue.
type timings struct {
	mu   sync.Mutex
	took map[string]time.Duration
}

var durations = timings{took: map[string]time.Duration{}}

func (d *timings) add(name string, took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.took[name] = took
}

// print prints the duration of each test, the slowest first.
func (d *timings) print(w io.Writer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.took) == 0 {
		return
	}
	names := slices.SortedFunc(maps.Keys(d.took), func(a, b string) int { return cmp.Compare(d.took[b], d.took[a]) })
	fmt.Fprintln(w, "durations:")
	for _, name := range names {
		fmt.Fprintf(w, "%8s %s\n", d.took[name].Round(time.Second), strings.TrimPrefix(name, "Test"))
	}
}

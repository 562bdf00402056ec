package scenario

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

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

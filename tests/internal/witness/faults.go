package witness

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// aftermath is for how long the effects of a fault can begin after its end.
	aftermath = 2 * time.Minute
	// uncopied is how far a standby copy may be behind on a busy machine: three of its intervals.
	uncopied = 30 * time.Second
)

// Fault is something that a test does to a cluster, or makes it do.
type Fault struct {
	Name string
	// Node is the machine that has it, if only one does.
	Node string
	// Explains has the codes of the alerts that it can cause.
	Explains []string
	// Restarts is set if it can take the leader or the gateways away, which leaves a gap in the history.
	Restarts bool
	// LosesWrites is set if it destroys what the standby does not have yet.
	LosesWrites bool

	began, ended time.Time
}

func (f Fault) actsAt(t time.Time) bool {
	if t.Before(f.began) {
		return false
	}
	return f.ended.IsZero() || t.Before(f.ended.Add(aftermath))
}

// Faults is a list of faults with their times. It is safe for concurrent use.
type Faults struct {
	mu   sync.Mutex
	list []*Fault
}

// Begin records a fault.
func (l *Faults) Begin(f Fault) (end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f.began = time.Now()
	l.list = append(l.list, &f)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		f.ended = time.Now()
	}
}

func (l *Faults) contain(matches func(*Fault) bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.list, matches)
}

// Explain reports whether an alert has begun during a fault that can cause it, or is only a notice.
func (l *Faults) Explain(a Alert) bool {
	blamesMachine := a.Code == "node-lost" || strings.HasPrefix(a.Code, "disk-")
	return a.isNotice() || l.contain(func(f *Fault) bool {
		if blamesMachine && !strings.Contains(a.Object+" "+a.Node, f.Node) {
			return false
		}
		return f.actsAt(a.StartsAt) && slices.Contains(f.Explains, a.Code)
	})
}

// CheckWrites counts the writes that are not among the titles. It returns an error if no fault may have
// lost one of them.
func (l *Faults) CheckWrites(writes []Write, titles []string) (lost int, err error) {
	for _, w := range writes {
		if slices.Contains(titles, w.Title) {
			continue
		}
		lost++
		if !l.contain(func(f *Fault) bool { return f.LosesWrites && f.began.Sub(w.At).Abs() < uncopied }) {
			err = fmt.Errorf("%s is lost, which was acknowledged at %s", w.Title, w.At.Format(time.TimeOnly))
		}
	}
	return lost, err
}

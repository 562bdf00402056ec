package changes

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const interval = 15 * time.Second

// Fact is something that the process has read from the host.
type Fact struct {
	Name string
	// Change returns how the host differs from what the process uses, or "". Calls do not overlap.
	Change func(context.Context) string
	// Minor is set if all that worked before a change still works. It is then no problem, and causes no alert.
	Minor bool
}

// Monitor compares facts with the host.
type Monitor struct {
	// Facts reads the facts, at the start of Run.
	Facts func(context.Context) []Fact
	// Changed gets the names of all facts that need a restart, whenever that list changes.
	Changed func(names []string)

	differing []string // the names of the facts that differed in the last check
	mu        sync.Mutex
	confirmed []string // those that also differed in the check before it
}

// Run reports changes until ctx is done.
func (m *Monitor) Run(ctx context.Context) error {
	facts := m.Facts(ctx)
	return poll.Loop{Every: interval}.Run(ctx, func(ctx context.Context) error {
		m.check(ctx, facts)
		return nil
	})
}

// Message returns what kelp status shows, or "".
func (m *Monitor) Message() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.confirmed) == 0 {
		return ""
	}
	return "needs restart: " + strings.Join(m.confirmed, ", ")
}

// check reports what differs for the second time in a row. An update of a package can remove a file briefly.
func (m *Monitor) check(ctx context.Context, facts []Fact) {
	var differing, confirmed []string
	var problems []error
	for _, f := range facts {
		change := f.Change(ctx)
		if change == "" {
			continue
		}
		differing = append(differing, f.Name)
		if !slices.Contains(m.differing, f.Name) {
			continue
		}
		confirmed = append(confirmed, f.Name)
		if !slices.Contains(m.confirmed, f.Name) {
			log.G(ctx).WithField("name", f.Name).WithField("reason", change).Warn("change of the host needs a restart")
		}
		if !f.Minor {
			problems = append(problems, health.Problem{Code: health.HostChanged, Object: f.Name, Cause: "kelp needs a restart: " + change})
		}
	}
	m.differing = differing
	health.Report(ctx, health.HostChanged, errors.Join(problems...))
	if !slices.Equal(confirmed, m.confirmed) {
		m.Changed(confirmed)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.confirmed = confirmed
}

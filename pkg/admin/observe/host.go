package observe

import (
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
)

const (
	// goodHostAge is how long a running kelp trusts checks of its host that have found no error.
	goodHostAge = 15 * time.Minute
	// badHostAge is shorter than the hold of an alert, so that a single result starts no alert.
	badHostAge = 30 * time.Second
)

// InspectOwnHost returns the value of Evidence.Host for the running kelp.
func InspectOwnHost(cfg config.Config) []issue.Issue {
	return preflight.InspectOwnHost(cfg, roleOf(cfg)).Findings
}

func roleOf(cfg config.Config) preflight.Role {
	if isServer, _ := bundle.Installed(cfg.Paths()); isServer { // the checks report an unreadable directory
		return preflight.Server
	}
	return preflight.Agent
}

// HostChecks repeats the checks of the host in the background, because they can be slow or hang on a disk.
type HostChecks struct {
	Inspect func() []issue.Issue

	running singleflight.Group
	mu      sync.Mutex
	last    []issue.Issue
	due     time.Time
}

// Last returns the newest result, and starts the checks if that is too old.
func (h *HostChecks) Last(now time.Time) []issue.Issue {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !now.Before(h.due) {
		h.running.DoChan("", func() (any, error) {
			h.refresh(now)
			return nil, nil
		})
	}
	return h.last
}

func (h *HostChecks) refresh(now time.Time) {
	found := h.Inspect()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last = found
	h.due = now.Add(goodHostAge)
	if (preflight.Report{Findings: found}).Err() != nil {
		h.due = now.Add(badHostAge)
	}
}

// HostProblems returns a warning for each check of the host that has found an error. It omits the errors that
// the components already report.
func (e Evidence) HostProblems() (list []health.Problem) {
	for _, f := range e.Host {
		if f.Level != issue.Problem || e.isReportedByComponent(f) {
			continue
		}
		i := slices.IndexFunc(list, func(p health.Problem) bool { return p.Object == f.Subject })
		if i >= 0 {
			list[i].Cause += "\n" + f.Line()
			continue
		}
		list = append(list, health.Problem{
			Code:     issue.MachineProblem,
			Object:   f.Subject,
			Severity: health.Warning,
			Cause:    f.Line(),
			Remedy:   strings.Join(f.Next, "; "),
		})
	}
	return list
}

func (e Evidence) isReportedByComponent(f issue.Issue) bool {
	if e.Status == nil || f.Code == "" {
		return false
	}
	for _, p := range e.Status.Problems {
		bothOfFullDisk := f.Code == health.DiskFull && p.Code == health.DiskLow
		if p.Code == f.Code || bothOfFullDisk {
			return true
		}
	}
	return false
}

package observe

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// ReportPath is where servers ask a machine for its Report: on the API's port, or through the tunnel.
const ReportPath = "/v1-kelp/problems"

// SettleTime is how long a component runs before its silence about a problem means something.
const SettleTime = time.Minute

// The limits of the report of an agent.
const (
	maxProblems = 50
	maxCause    = 4096 // bytes
)

// Report is what a machine says about itself.
type Report struct {
	Problems []health.Problem `json:"problems"`
	Leads    bool             `json:"leads,omitempty"`
	// Pending describes the components that are not ready.
	Pending []string `json:"pending,omitempty"`
	// Unsettled names the components that do not run, or have just started. They may have problems that
	// they have not found yet.
	Unsettled []string `json:"unsettled,omitempty"`
	// Uptime is the time since the start of kelp.
	Uptime time.Duration `json:"uptime,omitempty"`
	// Booting is the result of IsBooting.
	Booting bool `json:"booting,omitempty"`
	// BackupRisk says why the directory of a server's backups does not protect the data.
	BackupRisk store.Risk `json:"backupRisk,omitempty"`
	// HasBackupDir is set for a server with the setting snapshots.dir and without a bucket.
	HasBackupDir bool `json:"hasBackupDir,omitempty"`
	// RemoteBackupDir is the directory of a server's backups if that is on a network file system.
	RemoteBackupDir string `json:"remoteBackupDir,omitempty"`
	// NoSchedule is set on a server that would save no scheduled snapshots as the leader, as in a drill.
	NoSchedule bool `json:"noSchedule,omitempty"`
}

// ReportOf returns the report about the components of this machine.
func ReportOf(s supervisor.Snapshot, now time.Time) Report {
	r := Report{Problems: s.Problems, Uptime: now.Sub(s.Started)}
	var waiting []string
	for _, c := range s.Components {
		text := fmt.Sprintf("%s %s: %s", c.Name, c.State, cmp.Or(ComponentMessage(c), "not ready yet"))
		if c.State == supervisor.Waiting {
			waiting = append(waiting, text)
		} else if !c.OK() {
			r.Pending = append(r.Pending, text)
		}
		runs := c.OK() || c.State == supervisor.Degraded
		if !runs || now.Sub(c.Started) < SettleTime {
			r.Unsettled = append(r.Unsettled, c.Name)
		}
		if c.Name == names.SnapshotSchedule {
			r.NoSchedule = c.State == supervisor.Skipping || c.Note == supervisor.DisabledNote
		}
	}
	if len(r.Pending) == 0 { // otherwise they wait for those
		r.Pending = waiting[:min(1, len(waiting))]
	}
	return r
}

// maxBoot is how long a slow machine may take until its components are ready.
const maxBoot = 5 * time.Minute

// IsBooting reports whether kelp is still in its first start since the boot of the machine. Later starts
// do not count, because a kelp that keeps crashing would be starting for ever.
func IsBooting(s supervisor.Snapshot, starts uint64, now time.Time) bool {
	return starts == 1 && s.ReadyAfter == 0 && now.Sub(s.Started) < maxBoot
}

// ofAgent returns the report with only what an agent may say. If it has too many problems, errors stay.
func (r Report) ofAgent() Report {
	limited := Report{Unsettled: r.Unsettled, Uptime: r.Uptime, Booting: r.Booting}
	for _, text := range r.Pending[:min(len(r.Pending), maxProblems)] {
		limited.Pending = append(limited.Pending, printable.Shorten(text, maxCause))
	}
	errorsFirst := slices.SortedStableFunc(slices.Values(r.Problems), func(a, b health.Problem) int { return cmp.Compare(a.Severity, b.Severity) })
	for i, p := range errorsFirst {
		if i >= maxProblems {
			limited.Unsettled = append(limited.Unsettled, p.Component)
			continue
		}
		p.Code = health.Code(printable.Shorten(string(p.Code), 60))
		p.Object = printable.Shorten(p.Object, 340)
		p.Cause = printable.Shorten(p.Cause, maxCause)
		limited.Problems = append(limited.Problems, p)
	}
	return limited
}

// ComponentMessage returns why a component is in its state.
func ComponentMessage(c supervisor.Status) string {
	switch {
	case c.State == supervisor.Starting && c.Failure != "": // its probe only says that it is not ready
		first, _, _ := strings.Cut(c.Failure, "\n")
		return "retrying after: " + first
	case c.LastError != "":
		first, _, _ := strings.Cut(c.LastError, "\n")
		return first
	case len(c.WaitingFor) > 0:
		return "waiting for " + strings.Join(c.WaitingFor, ", ")
	}
	return c.Reason + c.Note
}

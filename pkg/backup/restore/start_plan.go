package restore

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/backup/store"
)

// Flags are the flags of a start that replace the data of a server. They can stay set, as in a systemd
// unit, so each one acts only once.
type Flags struct {
	Restore string // the snapshot to restore, "" for none
	Reset   bool   // make this server the only etcd member
}

// Action is what a start does with the data of a server.
type Action string

// The actions.
const (
	KeepData     Action = "keep"
	UseSnapshot  Action = "restore"
	ResetCluster Action = "reset"
)

// StartPlan is what a start does, and how it changes the markers.
type StartPlan struct {
	Action  Action
	Ignored Flags // those that were used before

	// unlessSame skips the restore if the snapshot turns out to be that of the last restore.
	unlessSame bool
	lastSHA256 string
	requests   []restoreRequest // replace those in the markers
	allowReset bool             // the next --cluster-reset is a new request
	allowAll   bool             // each flag of a later start is a new request; implies allowReset
}

// PlanStart decides what a start does with its flags.
func PlanStart(m Markers, f Flags) (StartPlan, error) {
	p := StartPlan{Action: KeepData, requests: m.usedRequests(), lastSHA256: m.Restored.SHA256}
	if f.Restore != "" && m.hasUsed(f.Restore) {
		p.Ignored.Restore = f.Restore
	}
	p.Ignored.Reset = f.Reset && m.Reset

	if p.Ignored.Restore != "" && !m.HasCluster {
		if sameSource(m.Remembered, f.Restore) {
			return StartPlan{}, fmt.Errorf("an earlier start has restored %s, and that data is missing now: remove --restore to join a cluster, or run kelp snapshot restore", f.Restore)
		}
		p.Ignored.Restore = "" // the machine starts over, and would create an empty cluster
	}
	restore := f.Restore != p.Ignored.Restore
	reset := f.Reset != p.Ignored.Reset
	switch {
	case restore && reset:
		return StartPlan{}, errors.New("--restore and --cluster-reset are mutually exclusive: a restore resets the cluster, too")
	case restore:
		p.Action, p.unlessSame = UseSnapshot, m.HasCluster && m.restoredRecently()
	case reset:
		p.Action = ResetCluster
	default:
		p.allowReset, p.allowAll = !f.Reset, f == Flags{}
	}

	if p.allowAll {
		p.requests = nil
	}
	if f.Restore != "" {
		p.requests = slices.DeleteFunc(p.requests, func(r restoreRequest) bool { return sameSource(r.Source, f.Restore) })
		p.requests = append(p.requests, restoreRequest{Source: f.Restore, After: m.Restored.Revision, Used: !restore})
	}
	return p, nil
}

// restoredRecently reports whether each start since the last restore had a flag.
func (m Markers) restoredRecently() bool { return m.Restored.File != "" && !m.Restored.Repeatable }

// usedRequests returns the values of --restore that must not act again. A request is also used if it
// failed, and the user has restored another snapshot since.
func (m Markers) usedRequests() (used []restoreRequest) {
	if m.Restored.Repeatable {
		return nil
	}
	for _, r := range m.requests {
		if r.Used || r.After != m.Restored.Revision {
			used = append(used, restoreRequest{Source: r.Source, Used: true})
		}
	}
	// Format 3 has no requests, and they are lost with the directory of the datastore.
	listed := slices.ContainsFunc(used, func(r restoreRequest) bool { return sameSource(r.Source, m.Remembered) })
	if m.Remembered != "" && !listed {
		used = append(used, restoreRequest{Source: m.Remembered, Used: true})
	}
	return used
}

// hasUsed reports whether a value of --restore may be left over from an earlier restore.
func (m Markers) hasUsed(source string) bool {
	if slices.ContainsFunc(m.usedRequests(), func(r restoreRequest) bool { return sameSource(r.Source, source) }) {
		return true
	}
	if !m.restoredRecently() {
		return false
	}
	sameCopy := strings.HasPrefix(source, store.S3Scheme) && path.Base(source) == path.Base(m.Restored.File)
	// In format 3, a second restore has replaced all records of the flag of the first one.
	secondRestore := m.Generation > 1 && len(m.Restored.Kept) > 0
	unknown := m.Format3 && secondRestore && !m.WasReady && len(m.requests) == 0
	return sameSource(m.Restored.Source, source) || sameCopy || unknown
}

// sameSource compares two values of --restore. Their content does not count: a file can be replaced or
// deleted, and the newest snapshot of a folder is soon another one.
func sameSource(a, b string) bool { return a != "" && path.Clean(a) == path.Clean(b) }

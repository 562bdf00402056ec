package restore

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/etcdfile"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Markers are what earlier starts, restores and resets have recorded on a server. The steps that a restore
// leaves to the running server are not among them: each names the restore generation that it is for.
type Markers struct {
	HasCluster bool
	Generation int64  // the number of restores and resets so far
	Restored   Record // the last restore, by a flag or a command; zero if there was none
	Reset      bool   // a start has used --cluster-reset
	WasReady   bool   // kelp was ready since the last restore or reset
	Remembered string // the value of --restore at that time
	Format3    bool   // the last version that was confirmed here recorded no requests

	requests []restoreRequest
}

// restoreRequest is a value of --restore that a start has seen. It is written before the restore.
type restoreRequest struct {
	Source string `json:"source"`
	// After is the revision of the last restore at that time. Each restore has a higher one.
	After int64 `json:"after,omitempty"`
	Used  bool  `json:"used,omitempty"`
}

func requestsFile(p config.Paths) string {
	return filepath.Join(filepath.Dir(p.Restored), "restore-flags.json")
}

// ReadMarkers returns the markers of a server.
func ReadMarkers(p config.Paths, hasCluster bool) (Markers, error) {
	restored, _, restoredErr := lastRecord(p)
	var reset time.Time
	_, resetErr := atomicfile.ReadJSON(p.Reset, &reset)
	epoch, epochErr := fencing.Current(p)
	record, recordErr := identity.Read(p)
	format, formatErr := datadir.Format(p)
	m := Markers{
		HasCluster: hasCluster, Generation: epoch.Number, Restored: restored, Reset: !reset.IsZero(),
		WasReady: record.DataDir != "", Remembered: record.Restore, Format3: format <= 3,
	}
	_, err := atomicfile.ReadJSON(requestsFile(p), &m.requests)
	return m, errors.Join(datastore.CheckReachable(p), restoredErr, resetErr, epochErr, recordErr, formatErr, err)
}

// Record changes the markers, and logs the flags that are ignored. It must be called before the action,
// with the lock of the data directory.
func (p StartPlan) Record(ctx context.Context, paths config.Paths) error {
	if p.Ignored.Restore != "" {
		logIgnoredRestore(ctx, p.Ignored.Restore)
	}
	if p.Ignored.Reset {
		log.G(ctx).Warn("cluster was already reset by an earlier start, ignoring --cluster-reset; remove the flag, or start once without it to reset again")
	}
	if err := writeRequests(paths, p.requests); err != nil {
		return err
	}
	if !p.allowReset {
		return nil
	}
	err := atomicfile.Remove(paths.Reset)
	if err != nil || !p.allowAll {
		return err
	}
	last, found, err := lastRecord(paths)
	if err != nil || !found || last.Repeatable {
		return err
	}
	last.Repeatable = true
	return atomicfile.WriteJSON(paths.Restored, last)
}

func logIgnoredRestore(ctx context.Context, source string) {
	log.G(ctx).WithField("path", source).Warn("snapshot was already restored by an earlier start, ignoring --restore; remove the flag, and use kelp snapshot restore to restore again")
}

func writeRequests(p config.Paths, requests []restoreRequest) error {
	file := requestsFile(p)
	if len(requests) == 0 {
		return atomicfile.Remove(file)
	}
	if err := atomicfile.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return fmt.Errorf("record --restore: %w", err)
	}
	return atomicfile.WriteJSON(file, requests)
}

// Restore carries out a plan with the action RestoreSnapshot, and reports whether it has replaced the data.
func (p StartPlan) Restore(ctx context.Context, cfg config.Config, opts Options) (done bool, err error) {
	file, err := store.Fetch(ctx, store.OwnerOf(cfg).Located(), backup.KeyringOf(cfg), opts.Source)
	if err != nil {
		return false, err
	}
	if p.unlessSame && !etcdfile.Is(file) {
		s, _, err := backup.KeyringOf(cfg).Decrypt(file)
		if err != nil {
			return false, err
		}
		if s.SHA256 == p.lastSHA256 {
			logIgnoredRestore(ctx, opts.Source)
			p.requests[len(p.requests)-1].Used = true
			return false, writeRequests(cfg.Paths(), p.requests)
		}
	}
	r, err := Run(ctx, cfg, file, opts)
	if text := strings.TrimSpace(r.Report.String() + r.Revoked.String()); text != "" {
		log.G(ctx).WithField("output", text).Info("report of the restore")
	}
	return err == nil, err
}

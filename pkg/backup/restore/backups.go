package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/volumes/catalog"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// catalogTimeout limits the search for the report. The first start searches without a limit.
const catalogTimeout = 30 * time.Second

// backupsToHandle describes the backups next to the snapshot that the next start does not restore by itself.
func (m *setup) backupsToHandle(ctx context.Context, at repository.Location) (lines []string) {
	ctx, cancel := context.WithTimeout(ctx, catalogTimeout)
	defer cancel()
	stores := repository.NewStores(func(ctx context.Context) (repository.Bucket, error) {
		settings := m.cfg.S3
		settings.Bucket, _, _ = strings.Cut(strings.TrimPrefix(at.Path, store.S3Scheme), "/")
		return store.VolumeBucket(ctx, settings, func() (kubernetes.Interface, error) { return nil, errors.New("the API server is stopped") })
	})
	entries, err := catalog.New(m.cfg.Paths(), nil, stores).Read(ctx, at)
	if err != nil {
		return []string{"could not read them, so check kelp volume list after the start: " + err.Error()}
	}
	all := map[string]repository.Record{}
	for _, e := range entries {
		if e.Unexpected() {
			lines = append(lines, fmt.Sprintf("%s: %v; after the start, see kelp volume scan --help", e.Record.Path(), e.Err))
		} else if e.Record.Problem == "" {
			all[e.Record.Name] = e.Record
		}
	}
	for _, backups := range repository.ByVolume(all) {
		if line := m.original.adviceFor(backups, m.snapshot.Created); line != "" {
			lines = append(lines, line)
		}
	}
	slices.Sort(lines)
	return lines
}

// adviceFor returns what to do about the backups of one volume, the newest first, or "". Saved is the time of
// the snapshot.
func (o original) adviceFor(backups []repository.Stored, saved time.Time) string {
	newest := backups[0]
	claim := newest.Repository.Claim
	inSnapshot := slices.Contains(o.claims, claim)
	isConsistent := slices.ContainsFunc(backups, func(b repository.Stored) bool { return !b.FreezeFailed() })
	switch {
	case !inSnapshot && !newest.Time.After(saved):
		return "" // the claim was deleted before the snapshot
	case !isConsistent:
		return fmt.Sprintf("%s has no consistent backup; after the start: kelp volume restore %[1]s --snapshot %s", claim, newest.Set)
	case !inSnapshot:
		return fmt.Sprintf("%s is newer than the snapshot; after the start: kelp volume restore %[1]s", claim)
	}
	return ""
}

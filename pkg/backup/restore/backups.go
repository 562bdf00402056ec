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
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/catalog"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// catalogTimeout limits the search for the report. The first start searches without a limit.
const catalogTimeout = 30 * time.Second

// newestBackups describes the newest backup of each volume next to the snapshot. It prefers a consistent backup.
func (m *setup) newestBackups(ctx context.Context, at repository.Location) (lines []string) {
	ctx, cancel := context.WithTimeout(ctx, catalogTimeout)
	defer cancel()
	stores := repository.NewStores(func(ctx context.Context) (repository.Bucket, error) {
		settings := m.cfg.S3
		settings.Bucket, _, _ = strings.Cut(strings.TrimPrefix(at.Path, store.S3Scheme), "/")
		return store.VolumeBucket(ctx, settings, func() (kubernetes.Interface, error) { return nil, errors.New("the API server is stopped") })
	})
	entries, err := catalog.New(m.cfg.Paths(), nil, stores).Read(ctx, at)
	if err != nil {
		return []string{"unknown until the start: " + err.Error()}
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
		consistent := slices.IndexFunc(backups, func(b repository.Stored) bool { return !b.FreezeFailed() })
		b := backups[max(consistent, 0)]
		line := fmt.Sprintf("%s: %s in %s, backed up at %s", b.Repository.Claim, printable.Size(b.Bytes), b.Set, b.Time.UTC().Format(time.RFC3339))
		if b.FreezeFailed() {
			line += "; it is not consistent, so only kelp volume restore --snapshot takes it"
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return lines
}

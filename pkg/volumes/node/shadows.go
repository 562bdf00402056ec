package node

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/volumes/internal/shadow"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
)

// prepareShadows returns a shadow of each source. One that has not changed may still do so before the freeze.
func (t *task) prepareShadows(ctx context.Context, sources []source) (shadows []*shadow.Shadow, err error) {
	for _, s := range sources {
		dir, err := t.storage().In(s.at.In()).MakeShadow(ctx, s.path)
		if err != nil {
			return nil, err
		}
		prepared, err := s.watch.Prepare(ctx, filepath.Join(dir, filepath.Base(s.path)))
		if err != nil {
			return nil, err
		}
		shadows = append(shadows, prepared)
	}
	return shadows, nil
}

// updateShadows is all that pods wait for.
func updateShadows(ctx context.Context, shadows []*shadow.Shadow) error {
	for _, s := range shadows {
		if err := s.Update(ctx); err != nil {
			return fmt.Errorf("its second copy failed: %w", err)
		}
	}
	for _, s := range shadows {
		if err := s.Confirm(ctx); err != nil {
			return fmt.Errorf("the freeze did not help: %w", err)
		}
	}
	return nil
}

// saveShadows backs up the shadows that differ from their first pass, and stores the snapshots in results.
func (t *task) saveShadows(ctx context.Context, sources []source, shadows []*shadow.Shadow, results []restic.Snapshot) (err error) {
	for i, s := range sources {
		if shadows[i].Unchanged() {
			continue
		}
		if results[i], err = s.repo.BackupOnto(ctx, s.result.Backup.ID, shadows[i].Dir, t.Set, shadows[i].CheckRead); err != nil {
			return fmt.Errorf("its second copy failed: %w", err)
		}
	}
	return nil
}

// saveFrozen backs up sources whose pods are frozen, and stores the snapshots in results.
func (t *task) saveFrozen(ctx context.Context, sources []source, since time.Time, results []restic.Snapshot) (err error) {
	for i, s := range sources {
		s.repo.Urgent = true
		if results[i], err = t.save(ctx, s, since); err != nil {
			return fmt.Errorf("its second copy failed: %w", err)
		}
	}
	return nil
}

func (t *task) dropShadows(ctx context.Context, sources []source) {
	for _, s := range sources {
		if err := t.storage().In(s.at.In()).DropShadow(context.WithoutCancel(ctx), s.path); err != nil {
			log.G(ctx).WithError(err).WithField("path", s.path).Warn("failed to delete temporary copy of volume")
		}
	}
}

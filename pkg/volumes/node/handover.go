package node

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// sendToStandby brings the standby copy of a volume up to date. For the last pass of a move, it checks that no
// write can follow.
func (t *task) sendToStandby(ctx context.Context, at job.Target) (volumedir.Mark, error) {
	v, err := t.own(at)
	if err != nil {
		return volumedir.Mark{}, err
	}
	if !t.Preliminary {
		if !v.Held {
			return volumedir.Mark{}, errors.New("the volume is no longer held, so pods can write to it")
		}
		if err := t.storage().CheckUnused(at.Directory); err != nil {
			return volumedir.Mark{}, err
		}
	}
	return t.Sources.SendAll(ctx, t.Standby.ID)
}

// stageStandby stages a snapshot of a standby copy. The leader compares that with its source, and completes it.
func (t *task) stageStandby(ctx context.Context, at job.Target) error {
	dir, _, err := t.storage().Staging(at.Directory, t.Operation).Begin(ctx, false)
	if err != nil {
		return err
	}
	return t.Replicas.CloneTo(ctx, t.Standby.ID, t.Copy, filepath.Join(dir, at.Directory))
}

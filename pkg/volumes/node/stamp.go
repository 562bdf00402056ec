package node

import (
	"context"
	"errors"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// stampBackup adds a backup to the history of its volume, and returns the new stamp. The data of the backup must be
// fixed by then. If it returns no stamp, the leader numbers the backup itself.
func (t *task) stampBackup(ctx context.Context, at job.Target) descent.Stamp {
	if at.History == nil || volumedir.IsStaticName(at.Directory) {
		return nil
	}
	storage := t.storage().In(at.In())
	stamp := storage.Stamp(at.Directory)
	if len(stamp) == 0 {
		stamp = at.History.Inherited
	}
	// A run stays in one repository, and continues only from its last backup. So a disk that has gone back in time
	// begins a new run, and never reaches the positions that it has lost.
	run := at.History.Last.Run
	if !stamp.Contains(at.History.Last) {
		run = volumedir.NewID()
	}
	next := stamp.Advance(run, at.History.After)
	if err := storage.SetStamp(at.Directory, next); err != nil {
		log.G(ctx).WithError(err).WithField("path", at.Path).Warn("failed to record backup in history of volume")
		return stamp.Advance("", at.History.After)
	}
	return next
}

// stampVolume records the history of a new directory. A failure must not keep the pods from the volume.
func (t *task) stampVolume(ctx context.Context, at job.Target) {
	if len(t.Stamp) == 0 {
		return
	}
	undropped := t.storage().DropStamp(at.Directory) // first, because the old history describes other data
	if err := errors.Join(undropped, t.storage().SetStamp(at.Directory, t.Stamp)); err != nil {
		log.G(ctx).WithError(err).Warn("failed to record history of volume")
	}
}

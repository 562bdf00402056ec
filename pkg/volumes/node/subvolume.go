package node

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// convert stages a subvolume with the files of a volume whose pods have stopped.
func (t *task) convert(ctx context.Context, at job.Target) error {
	path, err := t.sourcePath(at)
	if err != nil {
		return err
	}
	staging := t.storage().Staging(at.Directory, t.Operation)
	if _, _, err := staging.Begin(ctx, false); err != nil {
		return err
	}
	return completeAsSubvolume(ctx, staging, path)
}

// complete allows the swap of a staged directory. That of a claim with a standby becomes a subvolume now,
// which saves its pods another restart.
func (t *task) complete(ctx context.Context, staging volumedir.Staging) error {
	if !t.Subvolume || btrfs.Check(t.Paths.LocalStorage) != nil {
		return staging.Complete()
	}
	dir, err := staging.Staged()
	if err == nil {
		err = completeAsSubvolume(ctx, staging, dir)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	log.G(ctx).WithError(err).WithField("path", dir).Warn("failed to create subvolume, using a directory")
	return staging.Complete()
}

func completeAsSubvolume(ctx context.Context, staging volumedir.Staging, dir string) error {
	return staging.CompleteAsSubvolume(ctx, dir, func(clone string) error {
		got, err := digestOf(ctx, clone, "", maxLinked)
		if err != nil {
			return err
		}
		want, err := digestOf(ctx, dir, "", maxLinked) // last, so that a write meanwhile is a difference
		if err != nil {
			return err
		}
		if *got != *want {
			return errors.New("the subvolume differs from the directory: cp must keep links and extended attributes, as that of coreutils does")
		}
		return nil
	})
}

// canSnapshot reports whether one snapshot has all data of a backup, and the disk has room for it.
func (t *task) canSnapshot(sources []source) bool {
	if len(sources) != 1 || t.Set == string(operation.Move) || volumedir.IsStaticName(t.Targets[0].Directory) {
		return false
	}
	found, err := btrfs.Inspect(sources[0].path)
	if err != nil || found.HasNested || btrfs.Check(t.storage().Dir()) != nil {
		return false
	}
	space, err := disk.Measure(t.storage().Dir())
	return err == nil && space.Spare() > btrfs.Headroom(space)
}

// copyFromSnapshot backs up a snapshot of a subvolume, and returns the method. No pod is frozen, and the
// hooks enclose only the moment of the snapshot.
func (t *task) copyFromSnapshot(ctx context.Context, original source, pods []hook.Plan) (string, error) {
	dir, err := t.storage().MakeShadow(ctx, original.path)
	if err != nil {
		return "", err
	}
	defer t.dropShadows(ctx, []source{original})
	snapshot := original
	snapshot.path = filepath.Join(dir, filepath.Base(original.path))
	active := slices.DeleteFunc(slices.Clone(pods), func(p hook.Plan) bool { return !p.Active() })
	taken := time.Now()
	hooked, err := t.withHooks(ctx, active, func() error { return btrfs.WritableSnapshot(ctx, original.path, snapshot.path) })
	if err != nil {
		return "", err
	}
	// A standby copy that is sent during the upload has later data than the backup, so it must get this stamp.
	original.result.Backup.Stamp = t.stampBackup(ctx, original.at)
	// A snapshot can have the time of a write without its data. The next backup must read such files again.
	err = whileRoomLasts(ctx, dir, func(ctx context.Context) error { return t.pass(ctx, []source{snapshot}, taken) })
	if hooked {
		return methodHooks + "+" + methodSnapshot, err
	}
	return methodSnapshot, err
}

// whileRoomLasts ends the use of a snapshot before that takes the space of the application.
func whileRoomLasts(ctx context.Context, dir string, use func(context.Context) error) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	watching.Go(func() { stop(btrfs.AwaitShortage(ctx, dir)) })
	return use(ctx)
}

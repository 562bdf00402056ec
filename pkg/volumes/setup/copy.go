package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/shadow"
	"github.com/kelp-project/kelp/pkg/volumes/node"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// stopAttempts limits the looks for containers that were just starting, or are still ending.
const stopAttempts = 60

// copyLive makes two passes, because the first can take so long that much has changed.
func (r *run) copyLive(ctx context.Context) error {
	if err := r.machine.storage().Make(); err != nil {
		return err
	}
	dir, err := filepath.EvalSymlinks(r.machine.Storage)
	if err != nil {
		return err
	}
	r.source, err = os.Open(dir)
	if err != nil {
		return err
	}
	r.mirror = shadow.NewMirror(r.source, r.machine.staging())
	if err := r.copy(ctx, "copying the volumes while their pods run"); err != nil {
		return err
	}
	return r.copy(ctx, "copying what has changed")
}

func (r *run) copyRest(ctx context.Context) error { return r.copy(ctx, "copying the rest") }

func (r *run) copy(ctx context.Context, text string) error {
	r.show.Step(text)
	shown := time.Now()
	err := r.mirror.Update(ctx, func(bytes int64) {
		if time.Since(shown) > time.Second {
			r.show.Bytes(text, min(bytes, r.used), r.used)
			shown = time.Now()
		}
	})
	if err != nil {
		return fmt.Errorf("copy %s to %s: %w", r.machine.Storage, r.Target(), err)
	}
	return atomicfile.SyncFileSystem(r.machine.staging())
}

// pause ends all writes to the old directory, for as long as this process lives. The pods run until the
// jobs have ended.
func (r *run) pause(ctx context.Context) error {
	if err := r.flags.Raise(volumedir.NoChanges); err != nil {
		return err
	}
	if r.flags.IsRaised(volumedir.Changing) {
		r.show.Step("waiting for a backup, restore or move on this node")
	}
	err := poll.Forever(ctx, func(context.Context) error {
		if r.flags.IsRaised(volumedir.Changing) {
			return errors.New("a job uses the volumes")
		}
		return nil
	})
	if err != nil {
		return err
	}
	r.show.Step("stopping the pods that use the volumes")
	if err := r.flags.Raise(volumedir.NoContainers); err != nil {
		return err
	}
	return r.stopUsers(ctx, r.machine.Storage)
}

// stopUsers returns when the kernel knows of no container with a part of a directory.
func (r *run) stopUsers(ctx context.Context, dir string) error {
	for attempt := 1; ; attempt++ {
		users, err := volumedir.UsersOf(dir)
		if err != nil || len(users.Pods) == 0 {
			return err
		}
		if attempt > stopAttempts {
			return fmt.Errorf("the pod with the UID %s does not stop", users.Pods[0])
		}
		if err := r.machine.StopPods(ctx, users.Pods); err != nil {
			return err
		}
		if attempt > 1 {
			poll.Pause(ctx, time.Second)
		}
	}
}

// compare mounts the copy again, so that it reads what btrfs has stored, and not its cache.
func (r *run) compare(ctx context.Context) error {
	r.show.Step("comparing all data")
	if err := r.machine.unmountStaging(); err != nil {
		return err
	}
	if err := r.mountStaging(ctx); err != nil {
		return err
	}
	return node.Compare(ctx, r.source.Name(), r.machine.staging(), disk.CheckFile)
}

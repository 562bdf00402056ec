package node

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/containerd/log"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// stage restores a backup beside a volume. It completes the directory only if restic has verified it.
// That of a move is completed after the leader has compared it with its source.
func (t *task) stage(ctx context.Context, at job.Target, result *job.Report) error {
	repo, _, err := t.open(ctx, at)
	if err != nil {
		return err
	}
	staging := t.storage().Staging(at.Directory, t.Operation)
	dir, resumed, err := staging.Begin(ctx, !t.Afresh)
	if err != nil {
		return err
	}
	err = t.fill(ctx, repo, dir, resumed)
	// restic cannot follow each change of a volume, such as from a directory to a link.
	mayStartOver := resumed && t.stagesMove() && ctx.Err() == nil
	if err != nil && mayStartOver {
		log.G(ctx).WithError(err).WithField("path", dir).Info("failed to update copy of volume, writing all files")
		if dir, _, err = staging.Begin(ctx, false); err != nil {
			return err
		}
		err = t.fill(ctx, repo, dir, false)
	}
	if err != nil || t.stagesMove() {
		return err
	}
	if result.ChangedLink, err = findChangedLink(ctx, dir); err != nil {
		return err
	}
	return t.complete(ctx, staging)
}

func (t *task) stagesMove() bool { return t.Preliminary || t.Compare }

// fill writes the backup into a directory, which is empty or has an earlier copy.
func (t *task) fill(ctx context.Context, repo restic.Repository, dir string, resumed bool) error {
	if resumed {
		if err := keepPlainFiles(ctx, dir); err != nil {
			return fmt.Errorf("prepare earlier copy: %w", err)
		}
	} else if err := t.prepareEmpty(dir); err != nil {
		return err
	}
	options := restic.RestoreOptions{Sparse: t.Backup.Sparse, Verify: !t.stagesMove()}
	if err := repo.Restore(ctx, t.Backup.ID, dir, options); err != nil {
		return err
	}
	// restic makes holes only in new files.
	if t.Preliminary || !resumed || !t.Backup.Sparse {
		return nil
	}
	return punchHoles(ctx, dir)
}

// prepareEmpty checks that the backup fits into an empty directory, and that its files inherit no ACL.
func (t *task) prepareEmpty(dir string) error {
	_ = unix.Removexattr(dir, defaultACL) // most have none
	return disk.Check(dir, t.Backup.Used)
}

// keepPlainFiles removes all from an earlier copy but directories, and regular files with one link.
//
// Upstream (restic 0.18): a restore replaces a file that has several links with an empty one, and then
// writes only the parts that have changed. It keeps links that the snapshot no longer has, and waits
// forever at a FIFO that has become a file. Remove it when TestMoveCopiesRandomChanges passes without it.
func keepPlainFiles(ctx context.Context, path string) error {
	return walk(ctx, path, func(dir int, name string, st *unix.Stat_t) error {
		plain := isRegular(st) && st.Nlink == 1
		if plain || isDirectory(st) {
			return nil
		}
		if isRegular(st) {
			// Its last link stays. restic may write the data under another, so this frees the space.
			fd, err := unix.Openat(dir, name, unix.O_WRONLY|unix.O_TRUNC|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
			if err == nil {
				_ = unix.Close(fd) // nothing was written
			}
		}
		return unix.Unlinkat(dir, name, 0)
	})
}

// checkDisk returns an error if the disk of the volumes is not mounted, or seems not to be. A person can overrule
// only the guess.
func (t *task) checkDisk(name string) error {
	switch err := t.storage().CheckMounted(); {
	case err != nil && t.nodePath != "":
		return fmt.Errorf("on %s, %w; to use the default directory instead, pass --dir %s to kelp volume restore or kelp volume move",
			t.Name, err, volumedir.DefaultDir)
	case err != nil:
		return err
	}
	marked := atomicfile.Exists(volumedir.Marker(filepath.Join(t.storage().Dir(), name)))
	isNewMachine := t.nodePath == "" && !atomicfile.Exists(t.Paths.LocalStorage)
	if t.Overrule || marked || isNewMachine {
		return nil
	}
	if err := t.storage().CheckDisk(); err != nil {
		return fmt.Errorf("%w; if the disk is lost, run kelp volume restore for one of its claims", err)
	}
	return nil
}

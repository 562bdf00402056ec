package node

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/containerd/log"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// listTrash reports the entries of this node's trash with their sizes, and the space on their disk.
func (t *task) listTrash(ctx context.Context, result *job.Report) error {
	space, _ := disk.Measure(t.Paths.LocalStorage) // without figures, a stage checks for itself
	result.Disk = &job.Disk{Total: space.Total, Free: space.Free, Reserve: space.Reserve()}
	all := t.storage().AtHand(ctx)
	result.Stamps = stampsOf(all)
	limited, cancel := context.WithTimeout(ctx, job.MeasureTrashTimeout)
	defer cancel()
	for _, s := range all {
		if err := t.listTrashOf(limited, s, result); err != nil {
			return err
		}
	}
	return nil
}

func (t *task) listTrashOf(limited context.Context, s volumedir.Storage, result *job.Report) error {
	trash := s.Trash()
	entries, err := trash.List()
	for _, e := range entries {
		if t.Claim != "" && e.Claim != t.Claim && e.Claim != "" {
			continue
		}
		d := job.Deleted{Entry: e, NodePath: s.NodePath(), Bytes: -1, AgeSeconds: int64(trash.Age(e).Seconds())}
		d.Empty = e.Reason != volumedir.DataReplaced && isEmpty(limited, trash.Path(e.ID))
		if t.Unmeasured {
			result.Trash = append(result.Trash, d)
			continue
		}
		u, err := measure(limited, trash.Path(e.ID))
		if err == nil {
			d.Bytes = u.bytes
		}
		if found, err := btrfs.Inspect(trash.Path(e.ID)); err == nil {
			d.Subvolume = found.UUID
		}
		if e.Reason == volumedir.NodeLost && !e.IsStandby() {
			d.Changed = u.changed
		}
		result.Trash = append(result.Trash, d)
	}
	return err
}

// emptyLimit is how many files isEmpty looks at.
const emptyLimit = 1000

// isEmpty reports whether a directory is known to have no file with any content. Kubernetes creates the
// directories of subPath mounts, so directories do not count. Unlike walk, it skips nothing that it cannot read.
func isEmpty(ctx context.Context, path string) bool {
	seen := 0
	err := filepath.WalkDir(path, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		seen++
		if seen > emptyLimit || !info.IsDir() && info.Size() > 0 {
			return unix.ENOTEMPTY
		}
		return ctx.Err()
	})
	return err == nil
}

// date reports the size and the last change of each directory that the job names.
func (t *task) date(ctx context.Context, result *job.Report) {
	limited, cancel := context.WithTimeout(ctx, job.MeasureTrashTimeout)
	defer cancel()
	result.Trees = map[string]job.Tree{}
	for _, directory := range t.IDs {
		if job.TreeID(directory) != directory || !volumedir.ValidName(filepath.Base(directory)) {
			continue
		}
		u, err := measure(limited, filepath.Join(t.storage().Of(directory).Dir(), filepath.Base(directory)))
		tree := job.Tree{Changed: u.changed}
		if err == nil {
			tree.Bytes = u.bytes
		}
		result.Trees[directory] = tree
	}
}

// purge deletes the entries that the job names.
func (t *task) purge(ctx context.Context) error {
	var failed []error
	for _, s := range t.storage().AtHand(ctx) {
		for _, id := range t.IDs {
			existed := atomicfile.Exists(s.Trash().Path(id))
			if err := s.Trash().Purge(ctx, id); err != nil {
				failed = append(failed, err)
			} else if existed {
				log.G(ctx).WithField("path", s.Trash().Path(id)).Info("purged volume from the trash")
			}
		}
	}
	return errors.Join(failed...)
}

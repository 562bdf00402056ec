package volumedir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/internal/shadow"
)

// A static volume is often a mount point, which cannot be renamed. So a restore builds the files in a
// directory inside it, and then moves them up. Pods cannot mount the volume from Begin to Release.

// ErrHasData reports a static volume that a restore does not fill.
var ErrHasData = errors.New("kelp replaces no data of a static volume: stop its pods and move its files away, or restore into a new claim with --to")

func (s Static) staging() Staging { return Staging{storage: Storage{dir: s.Path}, base: restoreDir} }

// CheckUnused returns ErrInUse if a container uses the volume.
func (s Static) CheckUnused() error { return checkUsers("/proc", s.Path, true) }

func (s Static) checkEmpty() error {
	v, err := s.Inspect()
	if err == nil && v.State == Present {
		return ErrHasData
	}
	return err
}

// Begin holds the volume for an operation, and returns an empty directory for the backup.
func (s Static) Begin(ctx context.Context, id string) (string, error) {
	if err := cmp.Or(s.Release(ctx), s.checkEmpty()); err != nil {
		return "", err
	}
	if err := s.remember(func(r *staticRecord) { r.Restore, r.Created = id, !exists(s.Path) }); err != nil {
		return "", err
	}
	if err := s.CheckUnused(); err != nil {
		return "", fmt.Errorf("%w; stop its pods first", err)
	}
	if err := cmp.Or(atomicfile.MkdirAll(s.Path, 0o755), s.dropStaging(ctx)); err != nil {
		return "", err
	}
	dir := s.staging().path("new")
	return dir, atomicfile.MkdirAll(dir, 0o700)
}

// Complete writes the files to the disk, and allows Swap.
func (s Static) Complete() error { return s.staging().Complete() }

// Swap puts the files of an operation in their place. It is safe to repeat.
func (s Static) Swap(id string) error {
	r, ready := s.record(), s.staging().path("ready")
	if r.Restore != id {
		return fmt.Errorf("the new directory %s is missing", ready)
	}
	if !r.Swapping {
		if err := cmp.Or(s.checkEmpty(), s.CheckUnused()); err != nil {
			return err
		}
		if err := shadow.CopyAttributes(ready, s.Path); err != nil {
			return fmt.Errorf("copy attributes of %s: %w", ready, err)
		}
		if err := s.remember(func(r *staticRecord) { r.Swapping, r.HadData = true, true }); err != nil {
			return err
		}
	}
	entries, err := os.ReadDir(ready)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		to := filepath.Join(s.Path, e.Name())
		if e.Name() == lostAndFound {
			_ = unix.Rmdir(to) // only if it is empty
		}
		if exists(to) {
			continue
		}
		if err := os.Rename(filepath.Join(ready, e.Name()), to); err != nil {
			return err
		}
	}
	return atomicfile.SyncDir(s.Path)
}

// Release ends a restore, if there is one. It finishes a swap that has begun, so that pods never find a
// part of the files.
func (s Static) Release(ctx context.Context) error {
	r := s.record()
	if r.Restore == "" {
		return nil
	}
	if r.Swapping && exists(s.Path) {
		if err := s.Swap(r.Restore); err != nil {
			return err
		}
	}
	if err := s.dropStaging(ctx); err != nil {
		return err
	}
	if r.Created {
		_ = unix.Rmdir(s.Path) // only if the restore has failed, and pods would start without data
	}
	return s.remember(func(r *staticRecord) { r.Restore, r.Swapping, r.Created = "", false, false })
}

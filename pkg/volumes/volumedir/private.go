package volumedir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// storageMode keeps all users but root from the volumes, the trash and the standby copies. Pods need no
// access, because they reach their volumes through mounts.
const storageMode fs.FileMode = 0o700

// KeepPrivate sets the mode of the storage directory until ctx is done. Once would not be enough, because a
// disk that is mounted later brings its own mode.
func (s Storage) KeepPrivate(ctx context.Context) {
	loop := poll.Loop{Every: time.Minute, Warning: "failed to hide volumes from other users"}
	_ = loop.Run(ctx, func(context.Context) error {
		err := s.makePrivate()
		for _, other := range s.AtHand(ctx)[1:] {
			err = errors.Join(err, setStorageMode(other.dir))
		}
		return err
	}) // ends with ctx
}

// makePrivate sets the mode of the storage directory, and of the former ones that kelp volume setup has kept
// beside it. It creates nothing.
func (s Storage) makePrivate() error {
	parent := filepath.Dir(s.dir)
	entries, err := os.ReadDir(parent)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	errs := []error{err}
	for _, e := range entries {
		dir := filepath.Join(parent, e.Name())
		if dir == s.dir || strings.HasPrefix(dir, s.dir+".old") {
			errs = append(errs, setStorageMode(dir))
		}
	}
	return errors.Join(errs...)
}

// setStorageMode writes nothing if the mode is right, so that an idle disk stays idle.
func setStorageMode(dir string) error {
	info, err := os.Stat(dir)
	if err == nil && info.IsDir() && info.Mode().Perm() != storageMode {
		err = os.Chmod(dir, storageMode)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("set mode of storage directory: %w", err)
	}
	return nil
}

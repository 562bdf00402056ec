package localstorage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/volumedir"
)

const (
	// storageMode allows pods to open their volumes, but not to list others.
	storageMode fs.FileMode = 0o701
	// volumeMode allows pods to write as any user.
	volumeMode fs.FileMode = 0o777
)

// Volumes manages the directories of volumes on a node.
type Volumes struct{ dir string }

// NewVolumes returns the Volumes of a storage directory. It need not exist.
func NewVolumes(dir string) Volumes { return Volumes{dir: dir} }

// Create creates the directory of a volume if needed, and returns its path.
func (v Volumes) Create(name string) (string, error) {
	path, err := v.path(name)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(v.dir, storageMode); err != nil {
		return "", fmt.Errorf("create storage directory: %w", err)
	}
	if err := os.Chmod(v.dir, storageMode); err != nil {
		return "", fmt.Errorf("set mode of storage directory: %w", err)
	}
	storage, err := os.OpenRoot(v.dir)
	if err != nil {
		return "", fmt.Errorf("open storage directory: %w", err)
	}
	defer storage.Close()
	if err := storage.Mkdir(name, volumeMode); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", fmt.Errorf("create volume %s: %w", path, err)
	}
	if info, err := storage.Lstat(name); err != nil || !info.IsDir() {
		return "", errors.Join(fmt.Errorf("create volume %s: not a directory", path), err)
	}
	if err := storage.Chmod(name, volumeMode); err != nil { // Mkdir applies the umask
		return "", fmt.Errorf("set mode of volume %s: %w", path, err)
	}
	if err := atomicfile.SyncDir(v.dir); err != nil {
		return "", err
	}
	return path, volumedir.At(v.dir).Mark(name)
}

// checkDisk returns an error if the disk of the volumes seems not to be mounted. It would hide a new
// volume later.
func (v Volumes) checkDisk() error {
	absent, err := volumedir.At(v.dir).Absent()
	if err == nil && absent {
		return fmt.Errorf("all volumes in %s are missing: mount its disk, or run kelp doctor for other ways out", v.dir)
	}
	return err
}

// Remove removes a volume and its data. It returns an error if the path is not in the storage
// directory. If ctx is done before the end, a later call continues.
func (v Volumes) Remove(ctx context.Context, name, path string) error {
	own, err := v.path(name)
	if err != nil {
		return err
	}
	if path != own {
		return fmt.Errorf("remove volume %s: not in the storage directory %s of this node", path, v.dir)
	}
	storage, err := os.OpenRoot(v.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return volumedir.At(v.dir).Forget(name)
	}
	if err != nil {
		return fmt.Errorf("open storage directory: %w", err)
	}
	defer storage.Close()
	if err := removeTree(ctx, storage, name); err != nil {
		return fmt.Errorf("remove volume %s: %w", path, err)
	}
	return volumedir.At(v.dir).Forget(name)
}

// path returns the path of a volume, or an error for an invalid name.
func (v Volumes) path(name string) (string, error) {
	if !volumedir.ValidName(name) {
		return "", fmt.Errorf("invalid volume name %q", name)
	}
	return filepath.Join(v.dir, name), nil
}

package provision

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// volumeMode allows pods to write as any user.
const volumeMode fs.FileMode = 0o777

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
	if err := volumedir.At(v.dir).Make(); err != nil {
		return "", err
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
	if err := errors.Join(atomicfile.SyncDir(path), atomicfile.SyncDir(v.dir)); err != nil {
		return "", err
	}
	return path, volumedir.At(v.dir).Mark(name)
}

// Remove moves a volume to the trash. It returns an error if the path is not in the storage directory,
// or if a container uses it.
func (v Volumes) Remove(ctx context.Context, name, path string, origin volumedir.Origin) error {
	own, err := v.path(name)
	if err != nil {
		return err
	}
	if path != own {
		return fmt.Errorf("remove volume %s: not in the storage directory %s of this node", path, v.dir)
	}
	return volumedir.At(v.dir).Discard(ctx, name, origin)
}

// path returns the path of a volume, or an error for an invalid name.
func (v Volumes) path(name string) (string, error) {
	if !volumedir.ValidName(name) {
		return "", fmt.Errorf("invalid volume name %q", name)
	}
	return filepath.Join(v.dir, name), nil
}

package atomicfile

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/google/renameio/v2"
)

// Write replaces the file at path. The directory must exist. Write removes its temporary file if it
// fails.
func Write(path string, data []byte, mode fs.FileMode) error {
	dir := filepath.Dir(path)
	// renameio.WriteFile would keep the mode of the old file, even if that lets others read a secret.
	tmp, err := renameio.NewPendingFile(path, renameio.WithTempDir(dir), renameio.WithStaticPermissions(mode))
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	_, err = tmp.Write(data)
	if err == nil {
		err = tmp.CloseAtomicallyReplace()
	}
	if err != nil {
		return errors.Join(fmt.Errorf("write %s: %w", path, err), ignoreMissing(tmp.Cleanup()))
	}
	return SyncDir(dir)
}

// WriteIfChanged calls Write unless the file has the content and mode already. It reports whether
// it wrote.
func WriteIfChanged(path string, data []byte, mode fs.FileMode) (bool, error) {
	if info, err := os.Stat(path); err == nil && info.Mode().Perm() == mode.Perm() {
		old, err := os.ReadFile(path)
		if err == nil && bytes.Equal(old, data) {
			return false, nil
		}
	}
	return true, Write(path, data, mode)
}

// Exists reports whether there is a file or directory at path.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Remove deletes a file if it exists. It does not come back after a power failure.
func Remove(path string) error {
	if err := os.Remove(path); err != nil {
		return ignoreMissing(err)
	}
	return ignoreMissing(SyncDir(filepath.Dir(path))) // another process may have removed the directory
}

// WithLock calls do while no other process has locked the directory.
func WithLock(dir string, do func() error) error {
	d, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("lock directory: %w", err)
	}
	defer d.Close() // releases the lock
	if err := syscall.Flock(int(d.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("lock directory %s: %w", dir, err)
	}
	return do()
}

func ignoreMissing(err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

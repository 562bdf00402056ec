package volumedir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestStorageAndItsFormerDirectoriesBecomePrivate(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	want := map[string]fs.FileMode{"disk": 0o700, "storage.old": 0o700, "storage.old2": 0o700, "images": 0o755}
	for name := range want {
		dir := filepath.Join(data, name)
		if err := errors.Join(os.Mkdir(dir, 0), os.Chmod(dir, 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("disk", filepath.Join(data, "storage")); err != nil {
		t.Fatal(err)
	}
	if err := At(filepath.Join(data, "storage")).makePrivate(); err != nil {
		t.Fatal(err)
	}
	for name, mode := range want {
		info, err := os.Stat(filepath.Join(data, name))
		if err != nil {
			t.Fatal(err)
		}
		if info.Mode().Perm() != mode {
			t.Errorf("%s has the mode %o, want %o", name, info.Mode().Perm(), mode)
		}
	}
}

// A new directory would hide that the disk of the volumes is missing.
func TestMissingStorageIsNotCreatedToMakeItPrivate(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "storage")
	if err := At(dir).makePrivate(); err != nil || exists(dir) {
		t.Errorf("got the error %v; the directory exists: %t", err, exists(dir))
	}
}

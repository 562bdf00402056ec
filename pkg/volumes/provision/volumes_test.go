package provision

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const volumeName = "pvc-01234567-89ab-cdef-0123-456789abcdef_shop_data-db-0"

// storage returns the Volumes of a new directory, and a directory outside that must not change.
func storage(t *testing.T) (v Volumes, dir, outside string) {
	t.Helper()
	parent := t.TempDir()
	outside = filepath.Join(parent, "outside")
	write(t, filepath.Join(outside, "file"))
	dir = filepath.Join(parent, "storage")
	return NewVolumes(dir), dir, outside
}

func write(t *testing.T, path string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte("data"), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func exists(t *testing.T, path string) bool {
	t.Helper()
	_, err := os.Lstat(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return err == nil
}

func create(t *testing.T, v Volumes) string {
	t.Helper()
	path, err := v.Create(volumeName)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// removeForGood removes a volume, and empties the trash.
func (v Volumes) removeForGood(ctx context.Context, name, path string) error {
	if err := v.Remove(ctx, name, path, volumedir.Origin{}); err != nil {
		return err
	}
	trash := volumedir.At(v.storage.Dir()).Trash()
	entries, err := trash.List()
	for _, e := range entries {
		err = errors.Join(err, trash.Purge(ctx, e.ID))
	}
	if left, _ := os.ReadDir(trash.Dir()); len(left) > 0 {
		err = errors.Join(err, errors.New("the trash is not empty"))
	}
	return err
}

func TestCreateAllowsAllUsersToWrite(t *testing.T) {
	t.Parallel()
	v, dir, _ := storage(t)
	path := create(t, v)
	if want := filepath.Join(dir, volumeName); path != want {
		t.Errorf("created %s, want %s", path, want)
	}
	for name, want := range map[string]fs.FileMode{path: 0o777, dir: 0o700} {
		if info, err := os.Stat(name); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: mode %v, %v, want %v", name, info.Mode(), err, want)
		}
	}
	write(t, filepath.Join(path, "file"))
	create(t, v) // a retry
	if !exists(t, filepath.Join(path, "file")) {
		t.Error("creating the volume again removed its data")
	}
}

func TestVolumeNamesCannotLeaveStorageDirectory(t *testing.T) {
	t.Parallel()
	v, dir, outside := storage(t)
	create(t, v)
	for _, name := range []string{
		"", ".", "..", "../outside", "/", outside, volumeName + "/..", volumeName + "/../../outside", "./" + volumeName,
		"pvc-1_shop_data", strings.Replace(volumeName, "shop", "..", 1), volumeName + "/", volumeName + "\x00", volumeName + "\n",
		volumeName + strings.Repeat("a", volumedir.MaxName),
	} {
		if path, err := v.Create(name); err == nil {
			t.Errorf("Create(%q) created %s", name, path)
		}
		if err := v.removeForGood(t.Context(), name, filepath.Join(dir, name)); err == nil {
			t.Errorf("Remove(%q) removed something", name)
		}
	}
	if !exists(t, filepath.Join(dir, volumeName)) || !exists(t, filepath.Join(outside, "file")) {
		t.Error("an invalid name removed data")
	}
}

func TestCreateRejectsLinks(t *testing.T) {
	t.Parallel()
	v, dir, outside := storage(t)
	if err := errors.Join(os.Mkdir(dir, 0o700), os.Symlink(outside, filepath.Join(dir, volumeName))); err != nil {
		t.Fatal(err)
	}
	if _, err := v.Create(volumeName); err == nil {
		t.Error("a link became a volume")
	}
	if info, err := os.Stat(outside); err != nil || info.Mode().Perm() != 0o755 {
		t.Errorf("the link's target has mode %v, %v", info.Mode(), err)
	}
}

func TestRemoveFollowsNoLink(t *testing.T) {
	t.Parallel()
	v, dir, outside := storage(t)
	path := create(t, v)
	write(t, filepath.Join(path, "a", "b", "file"))
	write(t, filepath.Join(dir, "other", "file"))
	for link, target := range map[string]string{"absolute": outside, "a/relative": "../../other", "a/b/up": "../../..", "file": filepath.Join(outside, "file")} {
		if err := os.Symlink(target, filepath.Join(path, link)); err != nil {
			t.Fatal(err)
		}
	}
	if err := v.removeForGood(t.Context(), volumeName, path); err != nil {
		t.Fatal(err)
	}
	if exists(t, path) {
		t.Error("the volume is still there")
	}
	if !exists(t, filepath.Join(outside, "file")) || !exists(t, filepath.Join(dir, "other", "file")) {
		t.Error("data was removed through a link")
	}
	if err := v.removeForGood(t.Context(), volumeName, path); err != nil {
		t.Errorf("removing a volume again: %v", err)
	}
}

func TestRemoveDoesNotFollowLinkInPlaceOfVolume(t *testing.T) {
	t.Parallel()
	v, dir, outside := storage(t)
	path := filepath.Join(dir, volumeName)
	if err := errors.Join(os.Mkdir(dir, 0o700), os.Symlink(outside, path)); err != nil {
		t.Fatal(err)
	}
	if err := v.removeForGood(t.Context(), volumeName, path); err != nil || exists(t, path) || !exists(t, filepath.Join(outside, "file")) {
		t.Errorf("Remove: %v; the link is there: %v", err, exists(t, path))
	}
}

func TestRemoveRejectsVolumeInOtherDirectory(t *testing.T) {
	t.Parallel()
	v, _, _ := storage(t)
	path := create(t, v)
	if err := v.removeForGood(t.Context(), volumeName, "/var/lib/rancher/k3s/storage/"+volumeName); err == nil {
		t.Error("a volume in another directory was accepted")
	}
	if !exists(t, path) {
		t.Error("the volume was removed")
	}
}

// A pod can nest more directories than a process has files.
func TestRemoveDeepTree(t *testing.T) {
	t.Parallel()
	v, _, _ := storage(t)
	path := create(t, v)
	at, err := unix.Open(path, unix.O_DIRECTORY, 0)
	if err != nil {
		t.Fatal(err)
	}
	for range 500 {
		if err := unix.Mkdirat(at, "d", 0o700); err != nil {
			t.Fatal(err)
		}
		next, err := unix.Openat(at, "d", unix.O_DIRECTORY, 0)
		if err := errors.Join(err, unix.Close(at)); err != nil {
			t.Fatal(err)
		}
		at = next
	}
	if err := errors.Join(unix.Close(at), v.removeForGood(t.Context(), volumeName, path)); err != nil || exists(t, path) {
		t.Errorf("Remove: %v; the volume is there: %v", err, exists(t, path))
	}
}

package volumedir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// A PersistentVolume has the absolute path of its directory. After the data directory was copied to another
// place, the leader binds it to the copy, but only if that has all the data.

// DirAnnotation of a Node is its storage directory. It only tells the leader when to ask the node.
const DirAnnotation = "kelp.io/storage-dir"

// LeftBehindError reports a volume whose data is still in a former storage directory.
type LeftBehindError struct{ Former, Current, Reason string }

// Error implements error.
func (e LeftBehindError) Error() string {
	return fmt.Sprintf("its data is still in %s, and not in %s: %s", e.Former, e.Current, e.Reason)
}

// formerName returns the name of the volume that contains a path, if the path is outside the storage
// directory and this node has had a volume with that name.
func (s Storage) formerName(path string) (name, former string, found bool) {
	if _, inside := s.NameOf(path); inside || !filepath.IsAbs(path) {
		return "", "", false
	}
	former = filepath.Clean(path)
	name = filepath.Base(former)
	known := ValidName(name) && (exists(filepath.Join(s.dir, name)) || exists(filepath.Join(s.records, name)))
	return name, former, known
}

// CheckFollowed returns a LeftBehindError if the path of a PersistentVolume is outside the storage directory,
// and the volume with its name in the storage directory cannot take its place.
func (s Storage) CheckFollowed(ctx context.Context, path string) error {
	name := filepath.Base(path)
	current := filepath.Join(s.dir, name)
	if !filepath.IsAbs(path) || !ValidName(name) || filepath.Clean(path) == current {
		return nil
	}
	former, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("inspect former directory of volume: %w", err)
	}
	if isPlaceholder(path, former) || isSameFile(path, current) {
		return nil
	}
	behind := LeftBehindError{Former: path, Current: current}
	if !exists(current) {
		behind.Reason = "it was not copied"
		return behind
	}
	err = checkUnmounted("/proc", path)
	if errors.Is(err, ErrInUse) {
		behind.Reason = "a pod uses it there"
		return behind
	}
	if err != nil {
		return err
	}
	behind.Reason, err = findNewerFile(ctx, path, current)
	if err != nil || behind.Reason == "" {
		return err
	}
	return behind
}

func isSameFile(a, b string) bool {
	first, err := os.Stat(a)
	if err != nil {
		return false
	}
	second, err := os.Stat(b)
	return err == nil && os.SameFile(first, second)
}

// findNewerFile describes a file of the original that the copy lacks, or has in an earlier state. It
// returns "" if there is none.
func findNewerFile(ctx context.Context, original, copied string) (difference string, err error) {
	from, err := os.OpenRoot(original)
	if err != nil {
		return "", err
	}
	defer from.Close()
	to, err := os.OpenRoot(copied)
	if err != nil {
		return "", err
	}
	defer to.Close()
	difference, err = compareDirectories(ctx, from, to)
	if err != nil {
		return "", fmt.Errorf("compare %s with %s: %w", original, copied, err)
	}
	return difference, nil
}

func compareDirectories(ctx context.Context, from, to *os.Root) (difference string, err error) {
	entries, err := fs.ReadDir(from.FS(), ".")
	if err != nil {
		return "", err
	}
	for _, e := range entries {
		if err := ctx.Err(); err != nil {
			return "", err
		}
		difference, err = compareEntry(ctx, from, to, e.Name())
		if difference != "" || err != nil {
			return difference, err
		}
	}
	return "", nil
}

func compareEntry(ctx context.Context, from, to *os.Root, name string) (difference string, err error) {
	original, err := from.Lstat(name)
	if err != nil {
		return "", err
	}
	if original.Mode().Type() == fs.ModeSocket {
		return "", nil // tar and rsync leave them out
	}
	copied, err := to.Lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Sprintf("the copy lacks %q", name), nil
	case err != nil:
		return "", err
	case isAhead(original, copied):
		return fmt.Sprintf("%q has changed since the copy", name), nil
	case !original.IsDir():
		return "", nil
	}
	from, err = from.OpenRoot(name)
	if err != nil {
		return "", err
	}
	defer from.Close()
	to, err = to.OpenRoot(name)
	if err != nil {
		return "", err
	}
	defer to.Close()
	return compareDirectories(ctx, from, to)
}

// isAhead reports whether a file has changed since it was copied, or was copied in part.
func isAhead(original, copied fs.FileInfo) bool {
	if !original.Mode().IsRegular() || !copied.Mode().IsRegular() {
		return original.Mode().Type() != copied.Mode().Type()
	}
	changed := original.ModTime()
	if copied.ModTime().Nanosecond() == 0 { // tar keeps only seconds
		changed = changed.Truncate(time.Second)
	}
	return original.Size() != copied.Size() || changed.After(copied.ModTime())
}

// checkFormerMount is CheckMount for the path of a PersistentVolume outside the storage directory. Pods
// may use that only while it has data that the copy lacks. Otherwise they wait until the leader has bound
// the volume to the copy, because their writes would leave the copy behind.
func (s Storage) checkFormerMount(ctx context.Context, path string) (ours bool, err error) {
	name, former, ours := s.formerName(path)
	if !ours {
		return false, nil
	}
	v, err := s.Inspect(name)
	if err != nil {
		return true, err
	}
	if v.Held || isSameFile(former, v.Path) {
		return true, v.Err()
	}
	err = s.CheckFollowed(ctx, former)
	switch {
	case errors.As(err, new(LeftBehindError)):
		return true, nil
	case err != nil:
		return true, err
	case v.State != Present:
		return true, v.Err()
	}
	return true, fmt.Errorf("volume %s has moved to %s with the data directory: the pod starts when the leader has changed its PersistentVolume", former, v.Path)
}

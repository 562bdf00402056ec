package layers

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// entry is a file or directory in the fresh copy of a layer.
type entry struct {
	name string // relative to the layer
	info fs.FileInfo
}

// replaceDamaged moves what is missing or different in dir from fresh, an intact copy on the same file
// system, and returns the number. All else stays, because containers may use it. It can be repeated
// with a new copy after an interruption.
func replaceDamaged(dir, fresh string) (replaced int, err error) {
	if err := os.MkdirAll(filepath.Dir(dir), 0o700); err != nil {
		return 0, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return 0, err
	}
	damaged, dirs, err := findDamaged(dir, fresh)
	if err != nil {
		return 0, err
	}
	for _, e := range damaged {
		if err := replace(filepath.Join(dir, e.name), filepath.Join(fresh, e.name), e.info); err != nil {
			return replaced, err
		}
		replaced++
	}
	for _, e := range dirs {
		if err := copyAttributes(filepath.Join(dir, e.name), filepath.Join(fresh, e.name), e.info); err != nil {
			return replaced, err
		}
	}
	return replaced, nil
}

// findDamaged returns what to replace, and the directories that both have. It enters only those, so no
// name leads through a symbolic link.
func findDamaged(dir, fresh string) (damaged, dirs []entry, err error) {
	err = filepath.Walk(fresh, func(path string, want fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(fresh, path)
		if err != nil {
			return err
		}
		intact := sameEntry(filepath.Join(dir, name), path, want)
		switch {
		case intact && want.IsDir():
			dirs = append(dirs, entry{name, want})
		case intact:
		case want.IsDir():
			damaged = append(damaged, entry{name, want})
			return fs.SkipDir
		default:
			damaged = append(damaged, entry{name, want})
		}
		return nil
	})
	return damaged, dirs, err
}

// sameEntry reports whether path is like fresh. What cannot be read is not.
func sameEntry(path, fresh string, want fs.FileInfo) bool {
	got, err := os.Lstat(path)
	switch {
	case err != nil:
		return false
	case want.IsDir():
		return got.IsDir()
	case got.Mode() != want.Mode(), got.Size() != want.Size():
		return false
	case want.Mode().Type() == fs.ModeSymlink:
		a, errA := os.Readlink(path)
		b, errB := os.Readlink(fresh)
		return errors.Join(errA, errB) == nil && a == b
	case want.Mode().IsRegular():
		return sameFile(path, fresh, want.Size())
	}
	return true
}

func sameFile(path, fresh string, size int64) bool {
	got, err := os.Open(path)
	if err != nil {
		return false
	}
	defer got.Close()
	want, err := os.Open(fresh)
	if err != nil {
		return false
	}
	defer want.Close()
	same, _ := sameContent(got, want, size) // false after an error
	return same
}

// replace moves fresh to path. A container that has looked up the old file keeps seeing that one, so
// it gets the right content, too, unless it is a program that runs.
func replace(path, fresh string, want fs.FileInfo) error {
	got, err := os.Lstat(path)
	if err == nil && got.Mode().Type() != want.Mode().Type() {
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	if !want.Mode().IsRegular() {
		return os.Rename(fresh, path)
	}
	old, err := os.OpenFile(path, os.O_WRONLY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return os.Rename(fresh, path)
	}
	defer old.Close()
	if err := os.Rename(fresh, path); err != nil {
		return err
	}
	return refill(old, path)
}

func refill(old *os.File, from string) error {
	content, err := os.Open(from)
	if err != nil {
		return err
	}
	defer content.Close()
	size, err := io.Copy(old, content)
	if err != nil {
		return err
	}
	return old.Truncate(size)
}

package shadow

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// CopyAttributes gives a directory the owner, mode, mtime and extended attributes of another.
func CopyAttributes(from, to string) error {
	dir, err := unix.Open(from, unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(dir)
	e := entry{dir: dir, name: "."}
	if err := unix.Fstat(dir, &e.Stat_t); err != nil {
		return err
	}
	return e.copyAttributes(to, e.Mtim)
}

func (e *entry) copyAttributes(to string, mtime unix.Timespec) error {
	// The owner comes first, because its change removes capabilities and the setuid bit.
	if err := unix.Lchown(to, int(e.Uid), int(e.Gid)); err != nil {
		return err
	}
	if err := copyExtended(fmt.Sprintf("/proc/self/fd/%d/%s", e.dir, e.name), to); err != nil {
		return fmt.Errorf("copy extended attributes: %w", err)
	}
	if !e.is(unix.S_IFLNK) {
		if err := unix.Chmod(to, e.Mode&^unix.S_IFMT); err != nil {
			return err
		}
	}
	return setTimes(to, mtime)
}

func setTimes(path string, mtime unix.Timespec) error {
	return unix.UtimesNanoAt(unix.AT_FDCWD, path, []unix.Timespec{mtime, mtime}, unix.AT_SYMLINK_NOFOLLOW)
}

func copyExtended(from, to string) error {
	want, err := listExtended(from)
	if err != nil {
		return err
	}
	have, err := listExtended(to)
	if err != nil {
		return err
	}
	for _, name := range have {
		if !slices.Contains(want, name) {
			_ = unix.Lremovexattr(to, name) // a security module keeps its label
		}
	}
	for _, name := range want {
		value, err := readSized(func(buffer []byte) (int, error) { return unix.Lgetxattr(from, name, buffer) })
		if err != nil {
			return err
		}
		if err := unix.Lsetxattr(to, name, value, 0); err != nil {
			return err
		}
	}
	return nil
}

func listExtended(path string) ([]string, error) {
	list, err := readSized(func(buffer []byte) (int, error) { return unix.Llistxattr(path, buffer) })
	if errors.Is(err, unix.EOPNOTSUPP) {
		return nil, nil
	}
	return strings.FieldsFunc(string(list), func(r rune) bool { return r == 0 }), err
}

// readSized returns the result of a system call that reports the size when it gets no buffer.
func readSized(read func([]byte) (int, error)) ([]byte, error) {
	n, err := read(nil)
	if err != nil || n == 0 {
		return nil, err
	}
	buffer := make([]byte, n)
	n, err = read(buffer)
	return buffer[:max(n, 0)], err
}

package layers

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// maxAttribute is Linux's limit for an extended attribute, and for the list of their names.
const maxAttribute = 64 << 10

// copyAttributes gives a directory the owner, mode, time and extended attributes of fresh. One of those
// tells overlayfs to hide the files of lower layers.
func copyAttributes(dir, fresh string, want fs.FileInfo) error {
	owner := want.Sys().(*syscall.Stat_t)
	err := errors.Join(
		os.Lchown(dir, int(owner.Uid), int(owner.Gid)),
		os.Chmod(dir, want.Mode()),
		os.Chtimes(dir, time.Time{}, want.ModTime()),
	)
	if err != nil {
		return err
	}
	if err := copyExtended(dir, fresh); err != nil && !errors.Is(err, unix.ENOTSUP) {
		return fmt.Errorf("copy extended attributes to %s: %w", dir, err)
	}
	return nil
}

func copyExtended(dir, fresh string) error {
	buffer := make([]byte, maxAttribute)
	n, err := unix.Llistxattr(fresh, buffer)
	if err != nil {
		return err
	}
	for _, name := range strings.FieldsFunc(string(buffer[:n]), func(r rune) bool { return r == 0 }) {
		size, err := unix.Lgetxattr(fresh, name, buffer)
		if err != nil {
			return err
		}
		if err := unix.Lsetxattr(dir, name, buffer[:size], 0); err != nil {
			return err
		}
	}
	return nil
}

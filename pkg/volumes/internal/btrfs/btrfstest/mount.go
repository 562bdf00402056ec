package btrfstest

import (
	"fmt"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/tests/need"
)

// Mount mounts a new file system with a size in bytes on a directory until the test ends.
func Mount(t testing.TB, dir string, size int64) {
	t.Helper()
	need.Privileges(t)
	need.Programs(t, "btrfs", "mkfs.btrfs")
	const script = `truncate -s "$3" "$2"; mkfs.btrfs -q --sectorsize 4096 "$2"; mkdir -p "$1"; mount -o loop,noatime "$2" "$1"`
	file := filepath.Join(t.TempDir(), "disk")
	if _, err := child.Output(t.Context(), "sh", "-ec", script, "sh", dir, file, fmt.Sprint(size)); err != nil {
		need.Missing(t, "needs loop devices and btrfs: %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
}

package btrfstest

import (
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/child"
)

// Save copies the disk that Mount has mounted on a directory. GoBack puts that state in its place, as the
// restore of a virtual machine does. No file on it may be open then.
func Save(t testing.TB, dir string) (goBack func()) {
	t.Helper()
	saved := filepath.Join(t.TempDir(), "saved")
	run := func(script string) {
		t.Helper()
		const find = `disk=$(losetup -nO BACK-FILE "$(findmnt -no SOURCE --mountpoint "$1")"); [ -f "$disk" ]; `
		if _, err := child.Output(t.Context(), "sh", "-ec", find+script, "sh", dir, saved); err != nil {
			t.Fatal(err)
		}
	}
	run(`fsfreeze -f "$1"; trap 'fsfreeze -u "$1"' EXIT; cp --sparse=always "$disk" "$2"`)
	return func() {
		t.Helper()
		// The mount namespace of another test can still have the old disk, so the new one needs its own ID.
		run(`umount -l "$1"; rm "$disk"; cp --sparse=always "$2" "$disk"; btrfstune -fu "$disk"; mount -o loop,noatime "$disk" "$1"`)
	}
}

package btrfstest

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/child"
)

// Kill makes each request fail on the disk that Mount has mounted on a directory, and lets btrfs notice that.
func Kill(t testing.TB, dir string) {
	t.Helper()
	const script = `device=$(findmnt -no SOURCE --mountpoint "$1")
		until [ "$(blockdev --getsize64 "$device")" = 0 ]; do # a write can extend the file again
			truncate -cs 0 "$(losetup -nO BACK-FILE "$device")"; losetup -c "$device"
		done
		touch "$1/.last" || true; sync -f "$1" || true`
	if _, err := child.Output(t.Context(), "sh", "-ec", script, "sh", dir); err != nil {
		t.Fatal(err)
	}
}

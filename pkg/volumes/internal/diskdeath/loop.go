package diskdeath

import (
	"context"
	"errors"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// fullBelow is the free space, in bytes, with which the writes of a loop device can already fail.
const fullBelow = 64 << 20

// mayBeFull reports whether the file system of a loop file has no space, or does not show that it has. The
// loop device passes that on as an I/O error.
func mayBeFull(ctx context.Context, file string) bool {
	dir := filepath.Dir(file)
	space, err := disk.Ask(ctx, disk.Request{Dir: dir, Operation: "measure space for loop file in", Limit: patience}, func() (disk.Space, error) {
		return disk.Measure(dir)
	})
	if err != nil {
		return !errors.Is(err, unix.EIO)
	}
	return space.Free < fullBelow
}

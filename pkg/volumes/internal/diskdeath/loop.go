package diskdeath

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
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

// loopFilesBeneath returns the files of the loop devices that hold the file system of a directory.
func loopFilesBeneath(dir string) []string {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return nil
	}
	mounts, _ := mountinfo.GetMounts(nil) // without them, no loop file is known
	nearest := &mountinfo.Info{}
	for _, m := range mounts {
		isAbove := strings.HasPrefix(dir+"/", strings.TrimSuffix(m.Mountpoint, "/")+"/")
		if isAbove && len(m.Mountpoint) >= len(nearest.Mountpoint) {
			nearest = m
		}
	}
	var source unix.Stat_t
	if err := unix.Stat(nearest.Source, &source); err != nil {
		return loopFilesOf("/sys/class/block/" + filepath.Base(nearest.Source))
	}
	return loopFilesOf(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(source.Rdev), unix.Minor(source.Rdev)))
}

// loopFilesOf is loopFilesBeneath for the link to a block device in sysfs.
func loopFilesOf(link string) (files []string) {
	device, err := filepath.EvalSymlinks(link)
	if err != nil {
		return nil
	}
	if atomicfile.Exists(device + "/partition") {
		device = filepath.Dir(device)
	}
	if file, err := os.ReadFile(device + "/loop/backing_file"); err == nil {
		return []string{strings.TrimSpace(string(file))}
	}
	lower, _ := filepath.Glob(device + "/slaves/*") // a plain disk has none
	for _, link := range lower {
		files = append(files, loopFilesOf(link)...)
	}
	return files
}

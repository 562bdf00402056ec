package disks

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strconv"

	"github.com/moby/sys/mountinfo"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// Gauge reads the levels of a disk cheaply enough to do so many times a second. It lacks later changes of the mounts
// and of the kubelet's thresholds.
type Gauge struct {
	dir        string
	thresholds []disk.Threshold
	// pending are the files in which btrfs shows the bytes that it reports as free until its next transaction: those in
	// the page cache, and those that are written already.
	pending []string
}

// GaugeOf returns the gauge for the disk of a directory.
func GaugeOf(dir string) Gauge {
	g := Gauge{dir: dir, thresholds: disk.ThresholdsOf(dir)}
	if b, err := ReadBtrfs(dir); err == nil {
		data := filepath.Join("/sys/fs/btrfs", b.UUID, "allocation/data")
		g.pending = []string{data + "/bytes_may_use", data + "/bytes_reserved"}
	}
	return g
}

// Read returns the current levels.
func (g Gauge) Read() (space, inodes disk.Level, err error) {
	space, inodes, err = disk.Levels(g.dir, g.thresholds)
	for _, file := range g.pending {
		text, _ := os.ReadFile(file) // without it, writes count with the next transaction
		pending, _ := strconv.ParseInt(string(bytes.TrimSpace(text)), 10, 64)
		space.Free = max(space.Free-pending, 0)
	}
	return space, inodes, err
}

// growthOf returns what has last taken the room of a disk, or "".
func growthOf(ctx context.Context, cfg config.Config, d Disk) string {
	cause, _ := disk.Ask(ctx, disk.Request{Dir: d.Dir, Operation: "find pressure of", Limit: disk.Patience}, func() (string, error) {
		return disk.PressureOn(cfg.Paths().RunDir, d.Dir).Cause, nil
	})
	return cause // the problem is true without it
}

// CountTree returns what the files below a directory take of its disk.
func CountTree(ctx context.Context, dir string) (Share, error) {
	return disk.Ask(ctx, disk.Request{Dir: dir, Operation: "count files below", Limit: countLimit}, func() (share Share, _ error) {
		path, err := filepath.EvalSymlinks(dir)
		if err != nil {
			return share, err
		}
		borders, err := mountPoints()
		if err != nil {
			return share, err
		}
		err = addTree(ctx, &share, path, borders)
		return share, err
	})
}

// mountPoints returns the borders at which a count ends.
func mountPoints() (map[string]bool, error) {
	mounts, err := mountinfo.GetMounts(nil)
	points := map[string]bool{}
	for _, m := range mounts {
		points[m.Mountpoint] = true
	}
	return points, err
}

package disk

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// Short reports whether the file system of an existing directory lacks need bytes beyond the reserve,
// or the same part of its inodes. The kubelet also evicts pods for lack of inodes.
func Short(dir string, need int64) (bool, error) {
	space, err := Measure(dir)
	if err != nil {
		return false, err
	}
	var stat unix.Statfs_t
	if err := unix.Statfs(dir, &stat); err != nil {
		return false, fmt.Errorf("get free inodes of %s: %w", dir, err)
	}
	return FewInodes(stat.Ffree, stat.Files) || space.Check(dir, need) != nil, nil
}

// FewInodes reports whether the reserve of a file system's inodes is in use.
func FewInodes(free, total uint64) bool { return free < total/100*(EvictionPercent+marginPercent) }

// Deficit returns the bytes and the inodes that are worth deleting data for: what the reserve of a file system lacks,
// but at most a percent of that file system. An amount is not positive if its reserve is free.
func Deficit(dir string) (bytes, inodes int64, _ error) {
	space, err := Measure(dir)
	if err != nil {
		return 0, 0, err
	}
	_, files, err := Levels(dir, nil)
	lacking := files.Total/100*(EvictionPercent+marginPercent) - files.Free
	return min(-space.Spare(), space.Total/100), min(lacking, files.Total/100), err
}

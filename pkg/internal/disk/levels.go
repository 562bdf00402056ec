package disk

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// Level is how much of the bytes or inodes of a file system is free. Total is 0 if it has no fixed number of them.
type Level struct {
	Total, Free int64
	// Threshold is where the kubelet evicts pods. It is 0 on a disk that the kubelet does not watch.
	Threshold int64
}

// Room returns what can be used before the threshold.
func (l Level) Room() int64 { return l.Free - l.Threshold }

// Spare returns what can be used before the threshold, or before the default one if that is higher. kelp begins to
// delete copies shortly above it, on every disk.
func (l Level) Spare() int64 { return l.Free - max(l.Threshold, l.Total*EvictionPercent/100) }

// ThresholdsOf returns the thresholds of the kubelet that writes to a directory can reach.
func ThresholdsOf(dir string) (list []Threshold) {
	all := thresholds.Load()
	if all == nil {
		return nil
	}
	for _, t := range *all {
		if SharesSpace(dir, t.Dir) {
			list = append(list, t)
		}
	}
	return list
}

// Levels returns those of the file system of an existing directory, with the highest of its thresholds.
func Levels(dir string, watched []Threshold) (space, inodes Level, _ error) {
	var stat unix.Statfs_t
	if err := unix.Statfs(dir, &stat); err != nil {
		return space, inodes, fmt.Errorf("get free space of %s: %w", dir, err)
	}
	block := int64(stat.Frsize)
	space = Level{Total: int64(stat.Blocks) * block, Free: int64(stat.Bavail) * block}
	inodes = Level{Total: int64(stat.Files), Free: int64(stat.Ffree)}
	for _, t := range watched {
		level := &space
		if t.Inodes {
			level = &inodes
		}
		level.Threshold = max(level.Threshold, t.of(level.Total))
	}
	return space, inodes, nil
}

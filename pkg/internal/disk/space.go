package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// EvictionPercent is the free part of a disk below which kelp's kubelet evicts pods by default.
	EvictionPercent = 5
	// marginPercent is the part of a disk by which the reserve exceeds the eviction threshold.
	marginPercent = 1
	// StartSpace is the space in bytes that a start can need for programs, images, the database and logs.
	StartSpace = 200 << 20
)

// Space is the size of a file system and its free part, in bytes. Both are 0 if the file system
// does not report them.
type Space struct {
	Total, Free int64

	eviction int64 // the highest threshold of the kubelet on this file system, if it is known
}

// Measure returns the space of the file system that has dir, or would have it if it were created.
func Measure(dir string) (Space, error) {
	existing, device, err := locate(dir)
	if err != nil {
		return Space{}, fmt.Errorf("get free space of %s: %w", dir, err)
	}
	var stat unix.Statfs_t
	if err := unix.Statfs(existing, &stat); err != nil {
		return Space{}, fmt.Errorf("get free space of %s: %w", dir, err)
	}
	block := int64(stat.Frsize)
	space := Space{Total: int64(stat.Blocks) * block, Free: int64(stat.Bavail) * block}
	space.eviction = highestThreshold(device, space.Total)
	return space, nil
}

// locate returns dir or its nearest parent that exists, and the device of that.
func locate(dir string) (existing string, device uint64, err error) {
	for {
		var stat unix.Stat_t
		err := unix.Stat(dir, &stat)
		parent := filepath.Dir(dir)
		if !errors.Is(err, fs.ErrNotExist) || parent == dir {
			return dir, stat.Dev, err
		}
		dir = parent
	}
}

// Same reports whether two directories are on one file system, or would be if they were created.
func Same(a, b string) bool {
	_, first, firstErr := locate(a)
	_, second, secondErr := locate(b)
	return firstErr == nil && secondErr == nil && first == second
}

// Reserve returns the bytes that kelp leaves free.
func (s Space) Reserve() int64 {
	eviction := max(s.eviction, s.Total*EvictionPercent/100)
	return eviction + s.Total*marginPercent/100
}

// Spare returns the free bytes beyond the reserve. It is negative if the reserve is in use.
func (s Space) Spare() int64 { return s.Free - s.Reserve() }

// Check returns a *FullError unless the file system of dir has need bytes beyond the reserve.
func Check(dir string, need int64) error {
	space, err := Measure(dir)
	if err != nil {
		return err
	}
	return space.Check(dir, need)
}

// Check is like the function Check, for a space that was measured in dir.
func (s Space) Check(dir string, need int64) error {
	need = max(need, 0) // an unknown size
	if s.Total == 0 || need <= s.Spare() {
		return nil
	}
	return &FullError{Dir: dir, Need: need, Space: s}
}

// FullError reports that a write would use the reserve. It wraps ENOSPC.
type FullError struct {
	Dir   string
	Need  int64 // bytes
	Space Space
}

// Error implements error.
func (e *FullError) Error() string {
	return fmt.Sprintf("not enough disk space in %s: %s free, %s needed, and %s must stay free (%v)",
		e.Dir, printable.Size(e.Space.Free), printable.Size(e.Need), printable.Size(e.Space.Reserve()), unix.ENOSPC)
}

// Unwrap returns ENOSPC.
func (e *FullError) Unwrap() error { return unix.ENOSPC }

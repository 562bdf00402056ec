package machine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// startBytes is the space that the first start of a version needs for its programs and images.
const startBytes = 256 << 20

// checkDiskSpace returns an error unless the disks have enough space for the program, and on a
// server for a snapshot and a copy of the data.
func checkDiskSpace(cfg config.Config, programs string, size int64, server bool) error {
	if err := disk.LoadThresholds(cfg.Paths().RunDir); err != nil {
		return err
	}
	var data int64 = startBytes
	if server && datastore.Kind(cfg) != config.DatastoreExternal {
		data += 2 * (sizeOf(cfg.Paths().SQLite) + sizeOf(cfg.Paths().Etcd))
	}
	size = max(size, 0)
	if disk.Same(programs, cfg.DataDir) {
		return disk.Check(programs, size+data)
	}
	return errors.Join(disk.Check(programs, size), disk.Check(cfg.DataDir, data))
}

// checkSpaceToStart returns an error if kelp must keep running, because it might not start again.
func checkSpaceToStart(cfg config.Config) error {
	space, err := disk.Measure(cfg.DataDir)
	if err != nil || space.Total == 0 || space.Free >= disk.StartSpace {
		return nil // a reboot may cure a disk that cannot be measured
	}
	return fmt.Errorf("kelp might not start again: %s has %s free, and needs %s; free some space",
		cfg.DataDir, printable.Size(space.Free), printable.Size(disk.StartSpace))
}

// sizeOf returns the size of all files below a directory.
func sizeOf(dir string) (total int64) {
	_ = filepath.WalkDir(dir, func(_ string, entry os.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return nil
		}
		if info, err := entry.Info(); err == nil {
			total += info.Size()
		}
		return nil
	})
	return total
}

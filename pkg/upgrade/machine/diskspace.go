package machine

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/disk"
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

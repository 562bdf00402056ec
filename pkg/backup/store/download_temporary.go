package store

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// WithDownload calls use with a temporary file that download has filled, and deletes the file afterwards.
func WithDownload(p config.Paths, download func(*os.File) error, use func(file string) error) error {
	// The spare directory is not /tmp, which can be in memory.
	downloads := filepath.Join(disk.TempDir(p.Temp, "/var/tmp"), "kelp-snapshot-*")
	_ = RemoveAbandoned(downloads, time.Now()) // they only take space
	f, err := os.CreateTemp(filepath.Split(downloads))
	if err != nil {
		return fmt.Errorf("download snapshot: %w", err)
	}
	defer os.Remove(f.Name())
	err = download(f)
	if err := cmp.Or(err, f.Close()); err != nil {
		return err
	}
	return use(f.Name())
}

package formats

import (
	"context"
	"fmt"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/datadir"
)

// CheckMigrated is like datadir.CheckFormat, for commands that do not migrate the data directory.
func CheckMigrated(p config.Paths) error {
	if err := datadir.CheckFormat(p); err != nil {
		return err
	}
	if lacksKeysOfFormat2(p) {
		return fmt.Errorf("the data directory %s has format 1: start this version of kelp first, which migrates it", p.DataDir)
	}
	return nil
}

// MigrateDirectory adds to the data directory what this version needs. It must be called before
// anything else uses the directory, with its lock.
func MigrateDirectory(ctx context.Context, cfg config.Config) error {
	format, err := datadir.Format(cfg.Paths())
	if err != nil {
		return err
	}
	if format == datadir.Empty {
		return datadir.WriteFormat(cfg.Paths())
	}
	for _, m := range migrationsFrom(format) {
		if m.directory == nil {
			continue
		}
		if err := m.directory(ctx, cfg); err != nil {
			return fmt.Errorf("migrate data directory %s to format %d: %w", cfg.DataDir, m.to, err)
		}
	}
	return nil
}

// Confirm deletes what only the previous version needs from the data directory, and writes the
// format number. Call it when this version was ready, and no rollback follows.
func Confirm(p config.Paths) error {
	format, err := datadir.Format(p)
	if err != nil || format == datadir.Current {
		return err
	}
	for _, m := range migrationsFrom(format) {
		if m.cleanDirectory == nil {
			continue
		}
		if err := m.cleanDirectory(p); err != nil {
			return fmt.Errorf("complete migration of data directory %s to format %d: %w", p.DataDir, m.to, err)
		}
	}
	return datadir.WriteFormat(p)
}

package formats

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/version"
)

// OfDirectory returns the format of the data directory, 0 if it has no data. It returns an
// UnsupportedError for a newer or unknown one, and writes nothing.
func OfDirectory(p config.Paths) (int, error) {
	n, numbered, err := readNumber(p)
	switch {
	case err != nil:
		return 0, err
	case isDirectory1(p): // also if that version ran after a newer one
		return 1, nil
	case numbered:
		return n.Format, nil
	case atomicfile.Exists(p.TLS):
		return 2, nil
	}
	return empty, nil
}

// readNumber reads the format file. It ignores the file if the user has moved the data that it
// describes to another directory.
func readNumber(p config.Paths) (n number, found bool, err error) {
	if !atomicfile.Exists(filepath.Dir(p.TLS)) && !atomicfile.Exists(filepath.Dir(p.AgentTLS)) {
		return n, false, nil
	}
	found, err = atomicfile.ReadJSON(p.FormatFile, &n)
	if err == nil && !found || errors.Is(err, fs.ErrPermission) {
		return n, false, err
	}
	hint := "run the kelp that wrote it, or a newer one; to go back to this version, move " + p.Membership() +
		" to another directory, and restore a snapshot from before the upgrade or join again"
	return n, true, n.check("the data directory "+p.DataDir, err, hint)
}

// Check returns an UnsupportedError if this version cannot read the data directory. Users who may
// not read it get no error.
func Check(p config.Paths) error {
	if _, err := OfDirectory(p); !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}

// CheckMigrated is like Check, for commands that use the data directory and do not migrate it.
func CheckMigrated(p config.Paths) error {
	if err := Check(p); err != nil {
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
	format, err := OfDirectory(cfg.Paths())
	if err != nil {
		return err
	}
	if format == empty {
		return writeNumber(cfg.Paths())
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
	format, err := OfDirectory(p)
	if err != nil || format == Current {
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
	return writeNumber(p)
}

func writeNumber(p config.Paths) error {
	if err := atomicfile.MkdirAll(p.DataDir, 0o700); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	return atomicfile.WriteJSON(p.FormatFile, number{Format: Current, Kelp: version.Version})
}

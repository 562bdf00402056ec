package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Add creates a snapshot. It gets its final name after it was written to the disk and verified.
func (d Dir) Add(ctx context.Context, name, passphrase string, fill func(*os.File) error) (Entry, error) {
	if err := errors.Join(d.Make(), removeAbandoned(d.Path("*"+partialSuffix), time.Now())); err != nil {
		return Entry{}, err
	}
	path := d.Path(name)
	if _, err := os.Stat(path); err == nil {
		return Entry{}, fmt.Errorf("snapshot %s already exists: try again", name)
	}
	defer os.Remove(path + partialSuffix)
	if err := write(path+partialSuffix, fill); err != nil {
		return Entry{}, fmt.Errorf("write snapshot: %w", err)
	}
	read, err := snapshotfile.OpenContext(ctx, path+partialSuffix, snapshotfile.Passphrases(passphrase))
	if err != nil {
		return Entry{}, fmt.Errorf("verify snapshot: %w", err)
	}
	e, err := writeDescription(read, path+partialSuffix, time.Now(), Entry{})
	if err != nil {
		return Entry{}, err
	}
	return e, complete(path)
}

// complete gives a verified snapshot its final name.
func complete(path string) error {
	if err := os.Rename(path+partialSuffix, path); err != nil {
		return fmt.Errorf("rename snapshot: %w", err)
	}
	return atomicfile.SyncDir(filepath.Dir(path))
}

// write creates a file and syncs it to the disk.
func write(path string, fill func(*os.File) error) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("create file: %w", err)
	}
	err = fill(f)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

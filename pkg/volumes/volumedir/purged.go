package volumedir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// purgedDir has an empty file for each volume whose data a full disk has deleted. Such a file needs no block.
func (t Trash) purgedDir() string { return filepath.Join(At(t.home).records, "purged") }

// NoteEarlyPurge records that a full disk has deleted the data of an entry.
func (t Trash) NoteEarlyPurge(e Entry, at time.Time) error {
	file := filepath.Join(t.purgedDir(), filepath.Base(e.Directory))
	if err := atomicfile.MkdirAll(t.purgedDir(), 0o700); err != nil {
		return fmt.Errorf("record early purge: %w", err)
	}
	if err := touch(file); err != nil {
		return fmt.Errorf("record early purge: %w", err)
	}
	return os.Chtimes(file, at, at)
}

// EarlyPurges returns the time of the last early purge of each claim. It forgets those that are not after a time.
func (t Trash) EarlyPurges(after time.Time) (map[string]time.Time, error) {
	files, _ := os.ReadDir(t.purgedDir()) // most nodes have none
	last := map[string]time.Time{}
	var failed []error
	for _, file := range files {
		info, err := file.Info()
		switch claim := ClaimOf(file.Name()); {
		case err != nil:
			failed = append(failed, err)
		case !info.ModTime().After(after):
			failed = append(failed, atomicfile.Remove(filepath.Join(t.purgedDir(), file.Name())))
		case info.ModTime().After(last[claim]):
			last[claim] = info.ModTime()
		}
	}
	return last, errors.Join(failed...)
}

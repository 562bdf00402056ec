package volumedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// Age returns the age of an entry that SetAge has recorded last. It is zero for a new entry, and after an error.
func (t Trash) Age(e Entry) time.Duration {
	info, err := os.Stat(filepath.Join(t.dir, e.ID, entryFile))
	if err != nil {
		return 0
	}
	return max(info.ModTime().Sub(e.Deleted), 0)
}

// SetAge records the age of an entry, unless the entry has left the trash. The age is the distance from the date
// of the deletion to the modification time of the description, so it needs no space and no clock.
func (t Trash) SetAge(e Entry, age time.Duration) error {
	err := os.Chtimes(filepath.Join(t.dir, e.ID, entryFile), time.Time{}, e.Deleted.Add(age))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("record age of entry in the trash: %w", err)
	}
	return nil
}

package volumedir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Names in the storage directory, and in the directory of an entry.
const (
	trashDir  = ".trash"
	entryFile = "entry.json"
	entryData = "data"
	// purgingSuffix marks an entry that is being deleted. A part of a volume must never come back.
	purgingSuffix = ".purging"
)

// Trash has the data of a node's volumes that were deleted, replaced or moved. An entry appears and
// disappears with one rename, so its users need no lock.
type Trash struct{ dir, home string }

// Trash returns the trash, which is on the disk of the volumes. It need not exist.
func (s Storage) Trash() Trash { return Trash{filepath.Join(s.dir, trashDir), s.home} }

// Dir returns the directory of the trash.
func (t Trash) Dir() string { return t.dir }

// Path returns the directory with the data of an entry.
func (t Trash) Path(id string) string { return filepath.Join(t.dir, id, entryData) }

// put moves a directory into the trash.
func (t Trash) put(dir string, e Entry) error {
	if err := checkUnmounted("/proc", dir); err != nil {
		return err
	}
	if err := checkNothingMountedIn(dir); err != nil {
		return err
	}
	if err := t.describe(e); err != nil {
		_ = os.Remove(filepath.Join(t.dir, e.ID)) // Tidy removes it otherwise
		return fmt.Errorf("move %s to the trash: %w", dir, err)
	}
	return rename(dir, t.Path(e.ID))
}

// describe creates an entry without its data.
func (t Trash) describe(e Entry) error {
	if err := atomicfile.MkdirAll(filepath.Join(t.dir, e.ID), 0o700); err != nil {
		return err
	}
	return atomicfile.WriteJSON(filepath.Join(t.dir, e.ID, entryFile), e)
}

// names returns what is in the directory of the trash.
func (t Trash) names() ([]fs.DirEntry, error) {
	all, err := os.ReadDir(t.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list trash of volumes: %w", err)
	}
	return all, nil
}

// read returns the description of an entry. It contains only the ID if the file is missing or damaged.
func (t Trash) read(id string) Entry {
	var e Entry
	if _, err := atomicfile.ReadJSON(filepath.Join(t.dir, id, entryFile), &e); err != nil {
		return Entry{ID: id} // e can contain a part of the fields
	}
	e.ID = id
	return e
}

// List returns the entries, the oldest first. An unreadable entry has only an ID and a time.
func (t Trash) List() ([]Entry, error) {
	all, err := t.names()
	var list []Entry
	for _, found := range all {
		id := found.Name()
		info, statErr := found.Info()
		if !ValidID(id) || statErr != nil || !exists(t.Path(id)) {
			continue
		}
		e := t.read(id)
		if e.Deleted.IsZero() {
			e.Deleted = info.ModTime()
		}
		list = append(list, e)
	}
	slices.SortFunc(list, func(a, b Entry) int { return cmp.Or(a.Deleted.Compare(b.Deleted), cmp.Compare(a.ID, b.ID)) })
	return list, err
}

// Purge deletes an entry with its data, if it exists. If ctx is done before the end, Tidy continues.
func (t Trash) Purge(ctx context.Context, id string) error {
	if !ValidID(id) {
		return fmt.Errorf("invalid ID %q", id)
	}
	if err := checkUnmounted("/proc", t.Path(id)); err != nil {
		return err
	}
	entry := filepath.Join(t.dir, id)
	err := rename(entry, entry+purgingSuffix)
	if errors.Is(err, unix.ENOSPC) { // the directory of the trash cannot grow, but that of the entry has room for a name
		if err = rename(t.Path(id), t.Path(id)+purgingSuffix); err == nil {
			return deleteTree(ctx, entry)
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("purge %s: %w", entry, err)
	}
	return deleteTree(ctx, entry+purgingSuffix)
}

// Tidy finishes interrupted purges. It also removes the descriptions that never got their data and are
// older than before.
func (t Trash) Tidy(ctx context.Context, before time.Time) error {
	all, err := t.names()
	for _, found := range all {
		dir := filepath.Join(t.dir, found.Name())
		if strings.HasSuffix(dir, purgingSuffix) || exists(t.Path(found.Name())+purgingSuffix) {
			err = errors.Join(err, deleteTree(ctx, dir))
			continue
		}
		info, statErr := found.Info()
		isOld := statErr == nil && info.ModTime().Before(before)
		if !isOld || !ValidID(found.Name()) {
			continue
		}
		hasData, statErr := present(t.Path(found.Name()))
		if statErr == nil && !hasData {
			err = errors.Join(err, atomicfile.Remove(filepath.Join(dir, entryFile)))
			_ = os.Remove(dir) // fails if something else is in it
		}
	}
	return err
}

// deleteTree deletes a directory and its content, if it exists.
func deleteTree(ctx context.Context, dir string) error {
	parent, err := os.OpenRoot(filepath.Dir(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer parent.Close()
	err = removeTree(ctx, parent, filepath.Base(dir))
	for errors.Is(err, fs.ErrNotExist) && ctx.Err() == nil { // Purge and Tidy can meet in one tree
		err = removeTree(ctx, parent, filepath.Base(dir))
	}
	if err != nil {
		return fmt.Errorf("delete %s: %w", dir, err)
	}
	return nil
}

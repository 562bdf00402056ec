package volumedir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
)

// Staging builds a directory beside a volume, and then puts it in the volume's place. Each method is
// safe to repeat after a crash, because the names tell how far it came:
//
//	new/NAME   is being written
//	ready      is complete, and on the disk
//	old/       exists from the start of the swap; old/data is the replaced directory
//	entry.json the new directory is from the trash, and returns there unless it is swapped in
type Staging struct {
	storage Storage
	name    string // of the volume
	base    string // of its own directory
}

// Staging returns the Staging of a volume for the operation with an ID.
func (s Storage) Staging(name, id string) Staging {
	return Staging{storage: s, name: name, base: stagingPrefix(name) + id}
}

func stagingPrefix(name string) string {
	return ".staging-" + VolumeOf(name) + "."
}

func (g Staging) path(name string) string { return filepath.Join(g.storage.dir, g.base, name) }
func (g Staging) volume() string          { return filepath.Join(g.storage.dir, g.name) }

// Begin returns the directory in which to create the new one, and whether that contains an earlier
// attempt. Without resume, it removes that.
func (g Staging) Begin(ctx context.Context, resume bool) (dir string, resumed bool, err error) {
	dir = g.path("new")
	if entries, _ := os.ReadDir(dir); resume && len(entries) > 0 {
		return dir, true, nil
	}
	if err := g.storage.Make(); err != nil {
		return "", false, err
	}
	if err := g.storage.Clean(ctx, g.name, Origin{}); err != nil {
		return "", false, err
	}
	if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
		return "", false, fmt.Errorf("create staging directory: %w", err)
	}
	return dir, false, nil
}

// Complete writes the new directory to the disk, and allows Swap.
func (g Staging) Complete() error {
	dir, err := os.Open(g.path("new"))
	if err != nil {
		return fmt.Errorf("open staging directory: %w", err)
	}
	defer dir.Close()
	entries, err := dir.ReadDir(2)
	if err != nil || len(entries) != 1 || !entries[0].IsDir() {
		return errors.Join(errors.New("the backup does not consist of one directory"), err)
	}
	if err := unix.Syncfs(int(dir.Fd())); err != nil {
		return fmt.Errorf("write restored files to the disk: %w", err)
	}
	return rename(filepath.Join(dir.Name(), entries[0].Name()), g.path("ready"))
}

// Undelete takes an entry out of the trash, and allows Swap.
func (g Staging) Undelete(ctx context.Context, id string) error {
	if !ValidID(id) {
		return fmt.Errorf("invalid ID %q", id)
	}
	if !exists(g.path(entryFile)) {
		if err := g.storage.Clean(ctx, g.name, Origin{}); err != nil {
			return err
		}
		data := g.storage.Trash().Path(id)
		if info, err := os.Lstat(data); err != nil || !info.IsDir() {
			return fmt.Errorf("the trash has no volume with the ID %s", id)
		}
		// Without this file, Clean would take the data for a mere copy.
		if err := touch(filepath.Join(filepath.Dir(data), entryFile)); err != nil {
			return fmt.Errorf("take %s out of the trash: %w", id, err)
		}
		if err := rename(filepath.Dir(data), g.path(".")); err != nil {
			return fmt.Errorf("take %s out of the trash: %w", id, err)
		}
	}
	if !exists(g.path(entryData)) {
		return nil
	}
	return rename(g.path(entryData), g.path("ready"))
}

// UndeletedStamp returns the stamp of the entry that Undelete has staged.
func (g Staging) UndeletedStamp() descent.Stamp {
	var e Entry
	_, _ = atomicfile.ReadJSON(g.path(entryFile), &e) // a damaged description has no stamp
	return e.Stamp
}

// ErrVolumeIsBack is returned by SwapIfMissing if the volume exists.
var ErrVolumeIsBack = errors.New("the volume exists")

// SwapIfMissing is Swap, but replaces nothing. The disk of a volume can be mounted at any time.
func (g Staging) SwapIfMissing() error {
	found, err := present(g.volume())
	if err != nil {
		return err
	}
	if found && !g.swapped() {
		return ErrVolumeIsBack
	}
	return g.Swap()
}

// Swap replaces the volume with the new directory, and marks it. It returns ErrInUse while a container
// has the volume.
func (g Staging) Swap() error {
	if !exists(g.path("ready")) {
		if !exists(g.path("old")) {
			return fmt.Errorf("the new directory %s is missing", g.path("ready"))
		}
		return g.storage.Mark(g.name)
	}
	if err := g.storage.CheckUnused(g.name); err != nil {
		return err
	}
	if err := atomicfile.MkdirAll(g.path("old"), 0o700); err != nil {
		return fmt.Errorf("create directory for the old data: %w", err)
	}
	if err := atomicfile.SyncDir(g.path(".")); err != nil {
		return err
	}
	if exists(g.volume()) {
		if err := rename(g.volume(), g.path("old/data")); err != nil {
			return err
		}
	}
	if err := rename(g.path("ready"), g.volume()); err != nil {
		return err
	}
	return g.storage.Mark(g.name)
}

// Undo reverses a Swap, complete or not. No pod may have used the volume since, because Clean then
// deletes the new directory.
func (g Staging) Undo() error {
	if !exists(g.path("old")) {
		return nil
	}
	if !exists(g.path("ready")) {
		if err := g.storage.CheckUnused(g.name); err != nil {
			return err
		}
		if err := rename(g.volume(), g.path("ready")); err != nil {
			return err
		}
	}
	var err error
	if exists(g.path("old/data")) {
		err = rename(g.path("old/data"), g.volume())
	} else if !exists(g.volume()) {
		err = g.storage.Forget(g.name)
	}
	if err != nil {
		return err
	}
	return atomicfile.Remove(g.path("old"))
}

func (g Staging) swapped() bool { return exists(g.path("old")) && !exists(g.path("ready")) }

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// present is like exists, but returns an error if it cannot tell.
func present(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(atomicfile.SyncDir(filepath.Dir(to)), atomicfile.SyncDir(filepath.Dir(from)))
}

// Staged returns the directory that was created after Begin, until Complete. It changes nothing.
func (g Staging) Staged() (string, error) {
	entries, err := os.ReadDir(g.path("new"))
	if err != nil {
		return "", fmt.Errorf("read staging directory: %w", err)
	}
	if len(entries) != 1 || !entries[0].IsDir() {
		return "", fmt.Errorf("%s does not contain exactly one directory", g.path("new"))
	}
	return filepath.Join(g.path("new"), entries[0].Name()), nil
}

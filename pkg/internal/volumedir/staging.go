package volumedir

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Staging builds a directory beside a volume, and then puts it in the volume's place. Each method is
// safe to repeat after a crash, because the names tell how far it came:
//
//	new/NAME   is being written
//	ready      is complete, and on the disk
//	old/       exists from the start of the swap; old/data is the replaced directory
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
	pv, _, _ := strings.Cut(name, "_")
	return ".staging-" + pv + "."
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
	if err := g.storage.Clean(ctx, g.name); err != nil {
		return "", false, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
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

// Swap replaces the volume with the new directory, and marks it. No pod may use the volume.
func (g Staging) Swap() error {
	if !exists(g.path("ready")) {
		if !exists(g.path("old")) {
			return fmt.Errorf("the new directory %s is missing", g.path("ready"))
		}
		return g.storage.Mark(g.name)
	}
	if err := os.MkdirAll(g.path("old"), 0o700); err != nil {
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

// Undo reverses a Swap, complete or not. No pod may have used the volume since.
func (g Staging) Undo() error {
	if !exists(g.path("old")) {
		return nil
	}
	if !exists(g.path("ready")) {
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

// Clean removes all staging directories of a volume. If a swap was interrupted between its renames,
// the old directory returns first.
func (s Storage) Clean(ctx context.Context, name string) error {
	entries, _ := os.ReadDir(s.dir) // without a storage directory there are none
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), stagingPrefix(name)) {
			continue
		}
		g := Staging{storage: s, name: name, base: e.Name()}
		if exists(g.path("ready")) && exists(g.path("old/data")) && !exists(g.volume()) {
			if err := rename(g.path("old/data"), g.volume()); err != nil {
				return err
			}
		}
		if err := s.removeBelow(ctx, g.base); err != nil {
			return fmt.Errorf("remove %s: %w", g.path("."), err)
		}
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(atomicfile.SyncDir(filepath.Dir(to)), atomicfile.SyncDir(filepath.Dir(from)))
}

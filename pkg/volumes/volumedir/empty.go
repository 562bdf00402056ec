package volumedir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// CheckEmpty returns an error if a volume has files.
func (s Storage) CheckEmpty(name string) error {
	dir, err := os.Open(filepath.Join(s.dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer dir.Close()
	switch names, err := dir.Readdirnames(1); {
	case errors.Is(err, io.EOF):
		return nil
	case err != nil:
		return err
	default:
		return fmt.Errorf("the volume is not empty: it has %q", names[0])
	}
}

// SwapIfEmpty is Swap, but replaces no files.
func (g Staging) SwapIfEmpty() error {
	if err := g.storage.CheckEmpty(g.name); err != nil && !g.swapped() {
		return err
	}
	return g.Swap()
}

// DropEmpty keeps an empty directory that a swap has replaced out of the trash.
func (g Staging) DropEmpty() {
	if g.swapped() {
		_ = unix.Rmdir(g.path("old/data")) // fails if it has files
	}
}

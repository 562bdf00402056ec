package volumedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

func (s Storage) holdFile(name string) string {
	return strings.TrimSuffix(Marker(filepath.Join(s.dir, name)), markerSuffix) + ".hold"
}

// Hold keeps pods from mounting a volume until Release, also after a reboot.
func (s Storage) Hold(name string) error {
	if err := s.Make(); err != nil {
		return err
	}
	if err := touch(s.holdFile(name)); err != nil {
		return fmt.Errorf("hold volume: %w", err)
	}
	return nil
}

// Release ends a Hold, if there is one.
func (s Storage) Release(name string) error {
	switch err := os.Remove(s.holdFile(name)); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("release volume: %w", err)
	}
	return atomicfile.SyncDir(s.dir)
}

package volumedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// pinFile has the ID of the operation that has pinned a volume.
func (s Storage) pinFile(name string) string {
	return filepath.Join(s.holds(), VolumeOf(name)+".pin")
}

// Pin holds a volume whose new data is of use only together with that of other volumes. Unlike Hold, it
// outlasts operations that fail or keep the data, such as those after a restore of the cluster. An earlier
// pin stays as it is.
func (s Storage) Pin(name, operation string) error {
	if exists(s.pinFile(name)) {
		return nil
	}
	if err := atomicfile.Write(s.pinFile(name), []byte(operation), 0o600); err != nil {
		return fmt.Errorf("pin volume: %w", err)
	}
	return nil
}

// Unpin removes the pin of an operation whose swap was undone.
func (s Storage) Unpin(name, operation string) error {
	owner, err := os.ReadFile(s.pinFile(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || string(owner) != operation {
		return err
	}
	return s.removeHold(s.pinFile(name))
}

package manifests

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/manifests"

	"github.com/kelp-project/kelp/pkg/config/inputdir"
)

// patchedHeader starts the copy of a packaged manifest that has a patch.
const patchedHeader = "# With the patch in the "

// copiesIn returns the value of record.Copies for a directory.
func copiesIn(dir string) map[string]int64 {
	copies := map[string]int64{}
	entries, _ := fs.ReadDir(manifests.FS, ".") // they are in the binary
	for _, e := range entries {
		if info, err := os.Lstat(filepath.Join(dir, e.Name())); err == nil {
			copies[e.Name()] = info.ModTime().UnixNano()
		}
	}
	return copies
}

// keepFileOfUser renames a file that has only the name of a packaged manifest, before kelp writes or
// removes its copy. A copy has the first line of the manifest.
func keepFileOfUser(dir, name string) error {
	path := filepath.Join(dir, name)
	found, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read copy of packaged manifest: %w", err)
	}
	original, err := fs.ReadFile(manifests.FS, name)
	if err != nil {
		return fmt.Errorf("read packaged manifest: %w", err)
	}
	header, _, _ := bytes.Cut(original, []byte("\n"))
	if len(found) == 0 || bytes.HasPrefix(found, header) || bytes.HasPrefix(found, []byte(patchedHeader)) {
		return nil
	}
	kept := path + inputdir.ReplacedMark + hashOf(found)[:8]
	if err := os.Rename(path, kept); err != nil {
		return fmt.Errorf("keep file with the name of a packaged manifest: %w", err)
	}
	log.L.WithField("path", kept).Warn("renamed file that had the name of a packaged manifest")
	return nil
}

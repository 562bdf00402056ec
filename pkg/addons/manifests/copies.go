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

const (
	// patchedHeader starts a packaged manifest that has a patch.
	patchedHeader = "# With the patch in the "
	// copyHeader and a checksum start each copy. After a rollback, the release of format 7 accepts it as a
	// copy because of its first words.
	copyHeader = patchedHeader + "ConfigMap " + patchesName + ", if any, this is a COPY of what kelp applies.\n" + checksumLine
	// checksumLine starts the second line of a copy.
	checksumLine = "# Edits of this file have no effect: store them in that ConfigMap. Checksum: "
)

// origin says who has written a file with the name of a packaged manifest.
type origin int

const (
	ownCopy    origin = iota // kelp, and nobody has edited it
	olderCopy                // a release that wrote no checksum, so it may have edits
	fileOfUser               // also an edited copy
)

// copyOf returns the copy of a packaged manifest for the manifests directory.
func copyOf(manifest []byte) []byte {
	return fmt.Appendf(nil, "%s%s\n%s", copyHeader, hashOf(manifest)[:16], manifest)
}

func originOf(name string, data []byte) origin {
	if _, rest, hasChecksum := bytes.Cut(data, []byte(checksumLine)); hasChecksum {
		_, manifest, _ := bytes.Cut(rest, []byte("\n"))
		if bytes.Equal(data, copyOf(manifest)) {
			return ownCopy
		}
		return fileOfUser
	}
	original, _ := fs.ReadFile(manifests.FS, name) // it is in the binary
	firstLine, _, _ := bytes.Cut(original, []byte("\n"))
	if bytes.HasPrefix(data, firstLine) || bytes.HasPrefix(data, []byte(patchedHeader)) {
		return olderCopy
	}
	return fileOfUser
}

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

// keepFileOfUser renames a file that may contain the work of a user, before kelp writes or removes the copy
// of the packaged manifest with its name. The manifest is nil if it is disabled.
func keepFileOfUser(dir, name string, manifest []byte) error {
	path := filepath.Join(dir, name)
	found, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read copy of packaged manifest: %w", err)
	}
	from := originOf(name, found)
	if from == ownCopy || len(found) == 0 || bytes.Equal(found, manifest) {
		return nil
	}
	kept, level := path+inputdir.ReplacedMark+hashOf(found)[:8], log.WarnLevel
	if from == olderCopy { // it probably differs only in its version, so the name must cause no problem
		kept, level = fmt.Sprintf("%s.%s.bak", path, hashOf(found)[:8]), log.InfoLevel
	}
	if err := os.Rename(path, kept); err != nil {
		return fmt.Errorf("keep file with the name of a packaged manifest: %w", err)
	}
	log.L.WithField("path", kept).Log(level, "renamed file that had the name of a packaged manifest")
	return nil
}

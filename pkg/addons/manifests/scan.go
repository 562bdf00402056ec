package manifests

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/config/inputdir"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// File is a manifest.
type File struct {
	Path    string // relative to the manifests directory
	Data    []byte // of a packaged manifest
	Hash    string // hexadecimal SHA-256 of the content
	Skipped bool   // NAME.skip exists
	Patched bool   // a packaged manifest with changes of an operator
	Err     error  // why it could not be read

	// load reads a file of the directory. Most do not change, and need not be in memory.
	load func() ([]byte, error)
}

// content returns the content that has the hash, or errChanged or errWriting.
func (f File) content() ([]byte, error) {
	if f.load != nil {
		return f.load()
	}
	return f.Data, nil
}

const skipSuffix = ".skip"

// listing is what a manifests directory contains, in alphabetical order.
type listing struct {
	files []File
	skips []File // whose names end in skipSuffix
}

// scan finds all manifests in dir and its subdirectories. It also returns the mount point of each
// subdirectory, "." for the mount of dir itself. A missing directory is empty.
func scan(dir string, h *hashes) (found listing, mounts map[string]string, err error) {
	h.startScan()
	var files []File
	skip := map[string]bool{}
	mounts = map[string]string{}
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real // WalkDir does not follow links
	}
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil // removed in the meantime
		case err != nil:
			return err
		case strings.HasPrefix(d.Name(), ".") && path != dir:
			if d.IsDir() {
				return filepath.SkipDir
			}
			return nil // a temporary file
		}
		rel, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		rel = filepath.ToSlash(rel)
		if d.IsDir() {
			mounts[rel] = mounts[filepath.Dir(rel)]
			if rel == "." || isMountPoint(path) {
				mounts[rel] = rel
			}
			return nil
		}
		if d.Type() == fs.ModeSymlink {
			mounts[rel] = "/link" // if it replaces a directory, the files in that were not deleted
		}
		if name, ok := strings.CutSuffix(rel, skipSuffix); ok {
			skip[name] = true
			found.skips = append(found.skips, inspect(path, rel, h))
			return nil
		}
		if inputdir.Manifests.Reads(rel) {
			files = append(files, inspect(path, rel, h))
		}
		return nil
	})
	if err != nil {
		return listing{}, nil, fmt.Errorf("read manifests directory: %w", err)
	}
	for _, f := range files {
		f.Skipped = skip[f.Path]
		if !errors.Is(f.Err, fs.ErrNotExist) {
			found.files = append(found.files, f)
		}
	}
	return found, mounts, nil
}

// isMountPoint reports whether a file system is mounted on a directory. Before Linux 5.8, it misses a
// bind mount within one file system.
func isMountPoint(dir string) bool {
	var st, parent unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, dir, unix.AT_SYMLINK_NOFOLLOW, 0, &st) != nil {
		return false
	}
	if st.Attributes_mask&unix.STATX_ATTR_MOUNT_ROOT != 0 {
		return st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
	}
	if unix.Statx(unix.AT_FDCWD, filepath.Dir(dir), 0, 0, &parent) != nil {
		return false
	}
	return st.Dev_major != parent.Dev_major || st.Dev_minor != parent.Dev_minor
}

func inspect(path, rel string, h *hashes) File {
	f := File{Path: rel}
	info, err := os.Stat(path)
	switch {
	case err != nil:
		f.Err = err
		if target, link := os.Readlink(path); link == nil && errors.Is(err, fs.ErrNotExist) {
			f.Err = fmt.Errorf("%s: link target %s does not exist", rel, target) // the manifest was not deleted
		}
		return f
	case !info.Mode().IsRegular():
		f.Err = fmt.Errorf("%s: not a regular file", rel)
		return f
	case info.Size() > maxFile:
		f.Err = fmt.Errorf("%s: file has %s; the maximum is %s", rel, printable.Size(info.Size()), printable.Size(maxFile))
		return f
	}
	if f.Hash, f.Err = h.of(path, info); f.Err == nil {
		f.load = func() ([]byte, error) { return h.content(path, f.Hash, info.Size()) }
	}
	return f
}

func newFile(path string, data []byte) File {
	return File{Path: path, Data: data, Hash: hashOf(data)}
}

var invalidInName = regexp.MustCompile(`[^a-z0-9-]+`)

// addonName returns the name of the Addon for a file: FILE.SERVER, or FILE for packaged manifests.
// The file comes first, because kubectl describe addon FILE finds names by prefix. If characters of
// the path are missing in the name, a part of its hash makes the name unique.
func addonName(server, path string) string {
	plain := strings.TrimSuffix(path, filepath.Ext(path))
	name := strings.Trim(invalidInName.ReplaceAllString(strings.ToLower(plain), "-"), "-")
	if name != plain || len(name) > longestName || filepath.Ext(path) != ".yaml" {
		sum := sha256.Sum256([]byte(path))
		name = strings.Trim(name[:min(len(name), longestName)]+"-"+hex.EncodeToString(sum[:4]), "-")
	}
	if server == "" {
		return name
	}
	return name + "." + server
}

// longestName is the maximum length of FILE in the name of an Addon. With the name of a node, the
// limit is 253 bytes.
const longestName = 150

package layers

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// summaryFiles is how many files of a layer its summary covers. It bounds the cost for each new container.
	summaryFiles = 1000

	// In an archive, these names delete a file of a lower layer, or all that a directory has there.
	whiteoutPrefix = ".wh."
	opaqueMarker   = ".wh..wh..opq"
)

// summarize returns the number and the size of the first files in a directory.
func summarize(dir string) (string, error) {
	var files, size int64
	err := filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if files == summaryFiles {
			return fs.SkipAll
		}
		files++
		if !entry.Type().IsRegular() {
			return nil
		}
		info, err := entry.Info()
		if err == nil {
			size += info.Size()
		}
		return err
	})
	return fmt.Sprintf("files=%d,bytes=%d", files, size), err
}

// compareWithArchive returns an error unless dir has each entry of an uncompressed layer. It also
// rejects some unusual layers that are intact, such as one with two versions of a file.
func compareWithArchive(dir string, archive io.Reader) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	entries := tar.NewReader(archive)
	for {
		header, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := compareEntry(root, header, entries); err != nil {
			return fmt.Errorf("%s: %w", header.Name, err)
		}
	}
}

var errDiffers = errors.New("differs from the archive")

func compareEntry(root *os.Root, header *tar.Header, content io.Reader) error {
	name := path.Join(".", path.Join("/", header.Name))
	parent, base := path.Split(name)
	if name == "." || header.Typeflag == tar.TypeXGlobalHeader {
		return nil
	}
	if base == opaqueMarker {
		_, err := unix.Lgetxattr(filepath.Join(root.Name(), parent), "trusted.overlay.opaque", nil)
		return err
	}
	if deleted, ok := strings.CutPrefix(base, whiteoutPrefix); ok {
		_, err := root.Lstat(parent + deleted) // overlayfs has a device in its place
		return err
	}
	info, err := root.Lstat(name)
	if err != nil || header.Typeflag == tar.TypeLink {
		return err
	}
	if header.Typeflag == tar.TypeSymlink {
		if target, err := root.Readlink(name); err != nil || target != header.Linkname {
			return errDiffers
		}
		return nil
	}
	if info.Mode() != header.FileInfo().Mode() {
		return errDiffers
	}
	if !info.Mode().IsRegular() {
		return nil
	}
	file, err := root.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	same, err := sameContent(file, content, header.Size)
	if err == nil && !same {
		return errDiffers
	}
	return err
}

// sameContent reports whether two readers have the same content. Size is that of want.
func sameContent(got, want io.Reader, size int64) (bool, error) {
	const chunk = 64 << 10
	a, b := make([]byte, min(size+1, chunk)), make([]byte, min(size+1, chunk))
	for {
		n, err := readChunk(got, a)
		if err != nil {
			return false, err
		}
		m, err := readChunk(want, b)
		if err != nil || !bytes.Equal(a[:n], b[:m]) {
			return false, err
		}
		if n < len(a) {
			return true, nil
		}
	}
}

// readChunk fills the buffer, unless the content ends before.
func readChunk(r io.Reader, buffer []byte) (int, error) {
	n, err := io.ReadFull(r, buffer)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return n, nil
	}
	return n, err
}

package bundle

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// window is the compressor's window in bytes: large enough to find code that several programs
// share. The decompressor needs as much memory. Four times as much would save 5% of the size.
const window = 16 << 20

// Pack writes the files below dir as a set into the directory out. A symbolic link to a file in the
// same directory is another name of the program. The result is reproducible: it contains no times or
// owners, and the names are sorted.
func Pack(dir, name, out string) (Set, error) {
	var archive bytes.Buffer
	set := Set{Name: name, Links: map[string]string{}}
	if err := set.pack(os.DirFS(dir), &archive); err != nil {
		return Set{}, fmt.Errorf("pack %s: %w", dir, err)
	}
	list, err := json.MarshalIndent(set, "", "  ")
	if err != nil {
		return Set{}, fmt.Errorf("encode list of helper programs: %w", err)
	}
	// Without the list, the set counts as missing, so it is written last.
	err = errors.Join(
		writeFile(filepath.Join(out, name+".tar.zst"), archive.Bytes()),
		writeFile(filepath.Join(out, name+".json"), append(list, '\n')),
	)
	if err != nil {
		return Set{}, fmt.Errorf("write helper programs %q: %w", name, err)
	}
	return set, nil
}

// pack writes the programs to an archive, and adds them to the set.
func (s *Set) pack(src fs.FS, out io.Writer) error {
	z, err := zstd.NewWriter(out, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(window))
	if err != nil {
		return err
	}
	tw := tar.NewWriter(z)
	// WalkDir sorts the names.
	err = fs.WalkDir(src, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		if entry.Type()&fs.ModeSymlink != 0 {
			target, err := fs.ReadLink(src, name)
			s.Links[name] = path.Join(path.Dir(name), target)
			return err
		}
		f, err := add(tw, src, name)
		s.Files = append(s.Files, f)
		return err
	})
	if err := errors.Join(err, tw.Close(), z.Close()); err != nil {
		return err
	}
	for name, target := range s.Links {
		if !slices.ContainsFunc(s.Files, func(f File) bool { return f.Name == target }) {
			return fmt.Errorf("%s links to %s, which is not packed", name, target)
		}
	}
	if len(s.Files) == 0 {
		return errors.New("no files")
	}
	return nil
}

func add(tw *tar.Writer, src fs.FS, path string) (File, error) {
	data, err := fs.ReadFile(src, path)
	if err != nil {
		return File{}, err
	}
	header := &tar.Header{Name: path, Mode: 0o755, Size: int64(len(data)), Format: tar.FormatUSTAR}
	if err := tw.WriteHeader(header); err != nil {
		return File{}, err
	}
	if _, err := tw.Write(data); err != nil {
		return File{}, err
	}
	sum := sha256.Sum256(data)
	return File{Name: path, Size: header.Size, SHA256: hex.EncodeToString(sum[:])}, nil
}

// writeFile does not touch an unchanged file, so that the build does not run again.
func writeFile(path string, data []byte) error {
	_, err := atomicfile.WriteIfChanged(path, data, 0o644)
	return err
}

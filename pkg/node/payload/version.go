package payload

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/containerd/log"
	"github.com/klauspost/compress/zstd"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/node/payload/bundle"
)

// version is a version of a set, in a directory of its own.
type version struct {
	set    bundle.Set
	parent string // for temporary directories, on the same filesystem
	dir    string
}

// verifiedFile describes a program at the time when its hash was last verified.
type verifiedFile struct {
	Size     int64     `json:"size"`
	Modified time.Time `json:"modified"`
}

// path returns the path of a program.
func (v version) path(name string) string { return filepath.Join(v.dir, filepath.FromSlash(name)) }

func (v version) verifiedPath() string { return filepath.Join(v.dir, ".verified.json") }

// ensure unpacks the programs that are missing or corrupt, and returns their number.
func (v version) ensure(ctx context.Context, src fs.FS) (int, error) {
	_, err := os.Stat(v.dir)
	fresh := errors.Is(err, fs.ErrNotExist)
	bad := v.set.Files
	if !fresh {
		bad = v.damaged()
		for _, f := range bad {
			log.G(ctx).WithField("path", v.path(f.Name)).Warn("helper program is missing or corrupt; unpacking it again")
		}
	}
	if len(bad) > 0 {
		if err := v.extract(src, bad, fresh); err != nil {
			return 0, explainFullDisk(err, v.set.Size())
		}
	}
	return len(bad), v.writeVerified()
}

// damaged returns the programs that are missing or corrupt. It hashes a program only if its size
// or time has changed since it was last verified.
func (v version) damaged() []bundle.File {
	verified := map[string]verifiedFile{}
	if data, err := os.ReadFile(v.verifiedPath()); err == nil && json.Unmarshal(data, &verified) != nil {
		clear(verified) // then all programs are hashed
	}
	var bad []bundle.File
	for _, f := range v.set.Files {
		info, err := os.Stat(v.path(f.Name))
		if err == nil && info.Mode().Perm() == 0o755 && info.Size() == f.Size {
			m, ok := verified[f.Name]
			if ok && m.Size == info.Size() && m.Modified.Equal(info.ModTime()) || hasHash(v.path(f.Name), f.SHA256) {
				continue
			}
		}
		bad = append(bad, f)
	}
	return bad
}

func hasHash(path, want string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	h := sha256.New()
	_, err = io.Copy(h, f)
	return err == nil && hex.EncodeToString(h.Sum(nil)) == want
}

// writeVerified records the sizes and times of the programs.
func (v version) writeVerified() error {
	verified := map[string]verifiedFile{}
	for _, f := range v.set.Files {
		info, err := os.Stat(v.path(f.Name))
		if err != nil {
			return err
		}
		verified[f.Name] = verifiedFile{Size: info.Size(), Modified: info.ModTime()}
	}
	data, err := json.MarshalIndent(verified, "", "  ")
	if err != nil {
		return err
	}
	_, err = atomicfile.WriteIfChanged(v.verifiedPath(), data, 0o644)
	return err
}

// extract writes files to a temporary directory, verifies them, and renames them, or the whole
// directory if the version is new.
func (v version) extract(src fs.FS, files []bundle.File, fresh bool) (err error) {
	if err := checkSpace(v.parent, v.set.Size()); err != nil {
		return err
	}
	tmp, err := os.MkdirTemp(v.parent, ".unpack-*")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
	if err := os.Chmod(tmp, 0o755); err != nil {
		return err
	}
	archive, err := bundle.Open(src, v.set.Name)
	if err != nil {
		return err
	}
	defer archive.Close()
	if err := untar(archive, files, tmp); err != nil {
		return err
	}
	if fresh {
		if err := os.Rename(tmp, v.dir); err != nil {
			return err
		}
		return atomicfile.SyncDir(v.parent)
	}
	for _, f := range files {
		if err := v.replace(filepath.Join(tmp, filepath.FromSlash(f.Name)), f); err != nil {
			return err
		}
	}
	return nil
}

func (v version) replace(from string, f bundle.File) error {
	dir := filepath.Dir(v.path(f.Name))
	if err := atomicfile.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := os.Rename(from, v.path(f.Name)); err != nil {
		return err
	}
	return atomicfile.SyncDir(dir)
}

// untar extracts the wanted files of a compressed archive to dir, and syncs them to disk.
func untar(archive io.Reader, wanted []bundle.File, dir string) error {
	err := eachFile(archive, wanted, func(f bundle.File, content io.Reader) error {
		return write(filepath.Join(dir, filepath.FromSlash(f.Name)), content, f)
	})
	if err != nil {
		return err
	}
	return syncDirs(dir)
}

// eachFile calls use with the content of each wanted file of a compressed archive.
func eachFile(archive io.Reader, wanted []bundle.File, use func(bundle.File, io.Reader) error) error {
	z, err := zstd.NewReader(archive, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true))
	if err != nil {
		return err
	}
	defer z.Close()
	missing := make(map[string]bundle.File, len(wanted))
	for _, f := range wanted {
		missing[f.Name] = f
	}
	tr := tar.NewReader(z)
	for len(missing) > 0 {
		header, err := tr.Next()
		if err != nil {
			return fmt.Errorf("read embedded archive: %d programs missing: %w", len(missing), err)
		}
		f, ok := missing[header.Name]
		if !ok {
			continue
		}
		delete(missing, header.Name)
		if err := use(f, tr); err != nil {
			return err
		}
	}
	return nil
}

func write(path string, r io.Reader, f bundle.File) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o755)
	if err != nil {
		return err
	}
	defer out.Close()
	if err := copyVerified(out, r, f); err != nil {
		return err
	}
	// OpenFile has applied the umask.
	if err := errors.Join(out.Chmod(0o755), out.Sync(), out.Close()); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// copyVerified writes the content of a program, and returns an error if its hash is wrong.
func copyVerified(out *os.File, content io.Reader, f bundle.File) error {
	h := sha256.New()
	if _, err := io.Copy(io.MultiWriter(out, h), content); err != nil {
		return fmt.Errorf("write %s: %w", out.Name(), err)
	}
	if sum := hex.EncodeToString(h.Sum(nil)); sum != f.SHA256 {
		return fmt.Errorf("embedded program %s has SHA-256 %s, want %s: the kelp binary is corrupt", f.Name, sum, f.SHA256)
	}
	return nil
}

func syncDirs(root string) error {
	return filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		return atomicfile.SyncDir(path)
	})
}

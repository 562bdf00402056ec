package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// folder is a place that stores snapshots together with their imported images and the cluster's keys. A Bucket and
// a Dir have the same layout.
type folder interface {
	// URL returns the address of a file, for messages.
	URL(name string) string
	// get opens a file. The error is fs.ErrNotExist if there is none.
	get(ctx context.Context, name string) (io.ReadCloser, error)
	// putCounted replaces a file in one step. It reads as many bytes from sent as it has stored, unless that is nil.
	putCounted(ctx context.Context, name string, content io.Reader, size int64, sent io.Reader) error
	remove(ctx context.Context, name string) error
	// objects returns the files in a subfolder, or in the folder itself for "", by their names in it.
	objects(ctx context.Context, subfolder string) (map[string]Copy, error)
}

// URL returns the path of a file below the directory.
func (d Dir) URL(name string) string { return filepath.Join(string(d), name) }

func (d Dir) get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := disk.Responds(ctx, string(d)); err != nil {
		return nil, err
	}
	return os.Open(d.URL(name))
}

func (d Dir) putCounted(ctx context.Context, name string, content io.Reader, size int64, sent io.Reader) error {
	file := d.URL(name)
	if err := disk.AcceptsWrites(ctx, string(d)); err != nil {
		return err
	}
	if err := disk.Check(string(d), size); err != nil {
		return err
	}
	if err := atomicfile.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	// Several servers can write the same file at the same time.
	f, err := os.CreateTemp(filepath.Dir(file), unfinishedFiles)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = io.Copy(f, observedReader{ctx, content, sent})
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", file, err)
	}
	if err := os.Rename(f.Name(), file); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(file))
}

// unfinishedFiles is the pattern of the files that putCounted is writing.
const unfinishedFiles = ".kelp-*" + partialSuffix

// observedReader ends with a context, and reports its progress to sent, unless that is nil.
type observedReader struct {
	ctx           context.Context
	content, sent io.Reader
}

// Read implements io.Reader.
func (r observedReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := r.content.Read(p)
	if r.sent != nil {
		_, _ = io.CopyN(io.Discard, r.sent, int64(n)) // it only counts
	}
	return n, err
}

func (d Dir) remove(_ context.Context, name string) error { return atomicfile.Remove(d.URL(name)) }

func (d Dir) objects(ctx context.Context, subfolder string) (map[string]Copy, error) {
	if err := disk.Responds(ctx, string(d)); err != nil {
		return nil, err
	}
	files, err := os.ReadDir(d.URL(subfolder))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	found := map[string]Copy{}
	for _, f := range files {
		info, err := f.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue // another server has just deleted it
		}
		if err != nil {
			return nil, err
		}
		if !info.IsDir() {
			found[f.Name()] = Copy{Name: f.Name(), URL: d.URL(path.Join(subfolder, f.Name())), Size: info.Size(), Copied: info.ModTime().UTC()}
		}
	}
	return found, nil
}

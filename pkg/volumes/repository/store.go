package repository

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// Store has the files of one repository, in restic's own layout. A missing file is fs.ErrNotExist.
type Store interface {
	// Put stores a file completely or not at all.
	Put(ctx context.Context, name string, content io.Reader, size int64) error
	// Get returns a file from an offset on. A negative length means all the rest.
	Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error)
	Size(ctx context.Context, name string) (int64, error)
	// List calls each with the files in a directory and below it, by their names in the repository.
	List(ctx context.Context, dir string, each func(name string, size int64) error) error
	// Children returns the names of the directories at the top.
	Children(ctx context.Context) ([]string, error)
	// Remove removes a file, if it exists.
	Remove(ctx context.Context, name string) error
	// Destroy removes all files.
	Destroy(ctx context.Context) error
}

// notMissing keeps an error about another file, such as one with credentials, from meaning that a file of
// the repository is missing.
func notMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return errors.New(err.Error())
	}
	return err
}

// partialPrefix starts the names of files that are being written.
const partialPrefix = ".partial-"

// directory is a store on this server's disk.
type directory struct {
	path string
	// mayFill allows writes to a disk that is almost full, because a prune writes before it deletes.
	mayFill bool
}

func (d directory) Put(_ context.Context, name string, content io.Reader, size int64) error {
	path := filepath.Join(d.path, name)
	if err := atomicfile.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if !d.mayFill {
		if err := disk.Check(d.path, size); err != nil {
			return err
		}
	}
	// At the top, where restic never looks.
	f, err := os.CreateTemp(d.path, partialPrefix)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if _, err = io.Copy(f, content); err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(path))
}

func (d directory) Get(_ context.Context, name string, offset, _ int64) (io.ReadCloser, error) {
	f, err := os.Open(filepath.Join(d.path, name))
	if err != nil {
		return nil, err
	}
	if _, err := f.Seek(offset, io.SeekStart); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (d directory) Size(_ context.Context, name string) (int64, error) {
	info, err := os.Stat(filepath.Join(d.path, name))
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (d directory) List(_ context.Context, dir string, each func(string, int64) error) error {
	return filepath.WalkDir(filepath.Join(d.path, dir), func(path string, e fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil && !e.IsDir() {
			if info, err = e.Info(); err == nil {
				return each(strings.TrimPrefix(path, d.path+"/"), info.Size())
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

func (d directory) Children(context.Context) (names []string, err error) {
	entries, err := os.ReadDir(d.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if !e.Type().IsRegular() {
			names = append(names, e.Name())
		}
	}
	return names, err
}

func (d directory) Remove(_ context.Context, name string) error {
	return atomicfile.Remove(filepath.Join(d.path, name))
}

func (d directory) Destroy(context.Context) error { return os.RemoveAll(d.path) }

// RemovePartial removes the files that a crash has left unfinished.
func RemovePartial(files Store) {
	d, local := files.(directory)
	if !local {
		return
	}
	entries, _ := os.ReadDir(d.path) // restic reports an unreadable repository
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), partialPrefix) {
			_ = os.Remove(filepath.Join(d.path, e.Name())) // the next prune tries again
		}
	}
}

package volumes

import (
	"context"
	"errors"
	"io"
	"io/fs"
)

// errReadOnly is the result of a write of a drill to the backups of the original.
var errReadOnly = errors.New("this cluster is a drill, and only reads the backups of the original")

// WriteOnlyTo makes all repositories read-only, except those in a directory. It must be called before
// the first use.
func (s *Stores) WriteOnlyTo(dir string) { s.writable = dir }

// of returns the store of a repository.
func (s *Stores) of(ctx context.Context, at Location, name string, a access) (store, error) {
	files, err := s.unrestricted(ctx, at, name, a)
	mayWrite := s.writable == "" || s.writable == at.Path
	if err != nil || mayWrite {
		return files, err
	}
	return readOnly{files}, nil
}

// readOnly is a store that rejects all changes.
type readOnly struct{ store }

func (readOnly) put(context.Context, string, io.Reader, int64) error { return errReadOnly }
func (readOnly) remove(context.Context, string) error                { return errReadOnly }
func (readOnly) destroy(context.Context) error                       { return errReadOnly }

// Has reports whether a location has a repository.
func (s *Stores) Has(ctx context.Context, at Location, name string) (bool, error) {
	files, err := s.of(ctx, at, name, accessRead)
	if err == nil {
		_, err = files.size(ctx, configFile)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

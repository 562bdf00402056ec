package snapshotfile

import (
	"crypto/sha256"
	"fmt"
	"path"
	"path/filepath"
)

// MaxFile is the size of the largest file in a snapshot, in bytes. One file at a time is in memory.
const MaxFile = maxEntry

// File is a file in a snapshot.
type File struct {
	Name    string // a relative path without ..
	Content []byte
}

func validName(name string) bool { return filepath.IsLocal(name) && path.Clean(name) == name }

// writeFiles writes the files that a function adds, and the list of what is missing.
func (w *writer) writeFiles(files func(add func(File) error) ([]string, error)) error {
	if files == nil {
		return nil
	}
	written := map[string]bool{}
	missing, err := files(func(f File) error {
		switch {
		case !validName(f.Name) || len(f.Content) > MaxFile:
			return fmt.Errorf("add file %q with %d bytes: invalid name or size", f.Name, len(f.Content))
		case written[f.Name]:
			return nil
		}
		written[f.Name] = true
		return w.writeEntry(filePrefix+f.Name, f.Content)
	})
	if err != nil || len(missing) == 0 {
		return err
	}
	return w.writeJSON(missingEntry, missing)
}

func (r *reader) readFile(f File) error {
	if _, again := r.s.files[f.Name]; again || !validName(f.Name) {
		return r.s.Invalid("is invalid: it has the file %q", f.Name)
	}
	if r.s.files == nil {
		r.s.files = map[string][sha256.Size]byte{}
	}
	r.s.files[f.Name] = sha256.Sum256(f.Content)
	if r.file == nil {
		return nil
	}
	return r.file(f)
}

package snapshotfile

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/kelp-project/kelp/pkg/internal/records"
)

// Snapshot is a valid snapshot that was read completely.
type Snapshot struct {
	Metadata
	Summary
	Sealed []byte
	File   string
	// Missing says what could not be added to the snapshot, one phrase each.
	Missing []string

	passphrases []string
	files       map[string][sha256.Size]byte // hashes by name
}

// Unlock returns the passphrases that may decrypt a snapshot. Only its File, Format, Kelp, CAHash and
// Sealed are set, and none of them is authenticated yet.
type Unlock func(*Snapshot) (passphrases []string, err error)

// Passphrases returns an Unlock that returns these.
func Passphrases(list ...string) Unlock {
	return func(*Snapshot) ([]string, error) { return list, nil }
}

// Open reads a file completely and verifies it. It calls unlock if the file is encrypted, and returns
// its error. If the file is not valid, the error is an InvalidError.
func Open(file string, unlock Unlock) (*Snapshot, error) {
	return OpenContext(context.Background(), file, unlock)
}

// OpenContext is like Open, and stops when ctx ends.
func OpenContext(ctx context.Context, file string, unlock Unlock) (*Snapshot, error) {
	s := &Snapshot{File: file}
	if err := s.scan(&reader{unlock: unlock, key: func(*mvccpb.KeyValue) error {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("read snapshot %s: %w", file, err)
		}
		return nil
	}}); err != nil {
		return nil, err
	}
	return s, nil
}

// errStopped ends a scan before the end of the file.
var errStopped = errors.New("stopped by the caller")

// Keys returns the keys of the snapshot. It reads the file again, and ends with an error if the
// file has changed since Open.
func (s *Snapshot) Keys() records.Keys {
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		again := &Snapshot{File: s.File}
		err := again.scan(&reader{unlock: Passphrases(s.passphrases...), key: func(kv *mvccpb.KeyValue) error {
			if !yield(kv, nil) {
				return errStopped
			}
			return nil
		}})
		if err == nil && again.SHA256 != s.SHA256 {
			err = s.changed()
		}
		if err != nil && !errors.Is(err, errStopped) {
			yield(nil, err)
		}
	}
}

// EachFile calls do for each file in the snapshot, and returns its first error. It reads the snapshot
// again, and passes only files that Open has read.
func (s *Snapshot) EachFile(do func(File) error) error {
	left := len(s.files)
	if left == 0 {
		return nil
	}
	err := (&Snapshot{File: s.File}).scan(&reader{unlock: Passphrases(s.passphrases...), file: func(f File) error {
		if s.files[f.Name] != sha256.Sum256(f.Content) {
			return s.changed()
		}
		if err := do(f); err != nil {
			return err
		}
		if left--; left == 0 {
			return errStopped
		}
		return nil
	}})
	switch {
	case errors.Is(err, errStopped):
		return nil
	case err == nil:
		return s.changed()
	}
	return err
}

func (s *Snapshot) changed() error { return s.Invalid("changed while it was being read") }

// Invalid returns an InvalidError for this snapshot.
func (s *Snapshot) Invalid(format string, args ...any) error {
	return &InvalidError{File: s.File, Reason: fmt.Sprintf(format, args...)}
}

// scan reads the whole file with a new reader, and sets the fields of s.
func (s *Snapshot) scan(r *reader) error {
	f, err := os.Open(s.File)
	if err != nil {
		return fmt.Errorf("open snapshot: %w", err)
	}
	defer f.Close()
	r.s, r.sum, r.sum1 = s, newDigest(Format), newDigest(1)
	return r.readArchive(f)
}

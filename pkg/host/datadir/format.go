package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/version"
)

// Current is the format of the data directory and the cluster state that this version writes.
const Current = 8

// Empty is the format of a data directory or datastore that kelp has not used yet.
const Empty = 0

// Number is the content of the file and of the document.
type Number struct {
	Format int    `json:"format"`
	Kelp   string `json:"kelp"` // the version that wrote it
}

// UnsupportedError reports data of a format that this version cannot read.
type UnsupportedError struct {
	What   string // such as "the cluster state"
	Format int
	Kelp   string // the version that wrote it, if that is known
	Cause  error  // why the number cannot be read, if so
	hint   string
}

// Error names the data and its format.
func (e *UnsupportedError) Error() string {
	switch {
	case e.Cause != nil:
		return fmt.Sprintf("%s has an unknown format: %v", e.What, e.Cause)
	case e.Format > Current:
		return fmt.Sprintf("%s has format %d of kelp %s, which is newer than this kelp supports (%d)", e.What, e.Format, e.Kelp, Current)
	}
	return fmt.Sprintf("%s has the unknown format %d", e.What, e.Format)
}

// Hint returns the ways out.
func (e *UnsupportedError) Hint() string { return e.hint }

// Check returns an UnsupportedError unless the number was read, and is one that this version knows.
func (n Number) Check(what string, readErr error, hint string) error {
	if readErr == nil && n.Format >= 1 && n.Format <= Current {
		return nil
	}
	return &UnsupportedError{What: what, Format: n.Format, Kelp: n.Kelp, Cause: readErr, hint: hint}
}

// Format returns the format of the data directory, 0 if it has no data. It returns an
// UnsupportedError for a newer or unknown one, and writes nothing.
func Format(p config.Paths) (int, error) {
	n, numbered, err := readNumber(p)
	switch {
	case err != nil:
		return 0, err
	case IsFormat1(p): // also if that version ran after a newer one
		return 1, nil
	case numbered:
		return n.Format, nil
	case atomicfile.Exists(p.TLS):
		return 2, nil
	}
	return Empty, nil
}

// readNumber reads the format file. It ignores the file if the user has moved the data that it
// describes to another directory.
func readNumber(p config.Paths) (n Number, found bool, err error) {
	if !atomicfile.Exists(filepath.Dir(p.TLS)) && !atomicfile.Exists(filepath.Dir(p.AgentTLS)) {
		return n, false, nil
	}
	found, err = atomicfile.ReadJSON(p.FormatFile, &n)
	missing := err == nil && !found
	if missing || errors.Is(err, fs.ErrPermission) {
		return n, false, err
	}
	hint := "run the kelp that wrote it, or a newer one; to go back to this version, move " + p.Membership() +
		" to another directory, and restore a snapshot from before the upgrade or join again"
	return n, true, n.Check("the data directory "+p.DataDir, err, hint)
}

// CheckFormat returns an UnsupportedError if this version cannot read the data directory. Users who may
// not read it get no error.
func CheckFormat(p config.Paths) error {
	if _, err := Format(p); !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}

// WriteFormat records that the data directory has the current format.
func WriteFormat(p config.Paths) error {
	if err := atomicfile.MkdirAll(p.DataDir, 0o700); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	return atomicfile.WriteJSON(p.FormatFile, Number{Format: Current, Kelp: version.Version})
}

// IsFormat1 looks for a file that every machine with format 1 has, and no other one: the certificate of
// flannel, which now uses the kubelet's.
func IsFormat1(p config.Paths) bool {
	return atomicfile.Exists(filepath.Join(p.AgentTLS, "network.crt"))
}

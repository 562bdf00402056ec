package kine

import (
	"context"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// markerName is a file next to a database that has been in use. If it exists, an empty database has
// lost its content.
const markerName = "initialised"

// DamagedError is returned for a database that is missing, truncated or corrupt.
type DamagedError struct {
	File   string
	Reason string
}

// Error returns the file and the reason.
func (e *DamagedError) Error() string { return fmt.Sprintf("database %s %s", e.File, e.Reason) }

// Unwrap gives the error its code.
func (e *DamagedError) Unwrap() error {
	return health.Problem{Code: health.DatastoreDamaged, Cause: e.Error()}
}

// Hint returns how to recover.
func (e *DamagedError) Hint() string {
	return "restore a snapshot with: kelp snapshot restore; to start an empty cluster instead, remove " + filepath.Dir(e.File)
}

// checkDatabase returns an error if the database has lost its content. After a clean stop this
// takes constant time. After a crash SQLite checks the whole file, because only then can the file
// and its log disagree.
func checkDatabase(ctx context.Context, file string) error {
	logged, err := hasLog(file)
	if err != nil {
		return err
	}
	if !logged {
		return Intact(file)
	}
	return quickCheck(ctx, file)
}

// Intact returns a DamagedError if the database is truncated or has lost its content. It changes
// nothing. If there is a write-ahead log, only SQLite can check the database, and Intact returns
// nil.
func Intact(file string) error {
	size, err := sizeOf(file)
	if err != nil {
		return err
	}
	logged, err := hasLog(file)
	if err != nil || logged {
		return err
	}
	if size == 0 {
		_, err := os.Stat(markerOf(file))
		if err == nil {
			return &DamagedError{File: file, Reason: "is empty, but contained a cluster before"}
		}
		return nil
	}
	return checkHeader(file, size)
}

// checkHeader compares the file's size with the one in its header.
func checkHeader(file string, size int64) error {
	f, err := os.Open(file)
	if err != nil {
		return fmt.Errorf("open database: %w", err)
	}
	defer f.Close()
	header := make([]byte, 100)
	if _, err := io.ReadFull(f, header); err != nil {
		return &DamagedError{File: file, Reason: fmt.Sprintf("is truncated: it has %d bytes", size)}
	}
	if string(header[:16]) != "SQLite format 3\x00" {
		return &DamagedError{File: file, Reason: "is not a SQLite database"}
	}
	// https://www.sqlite.org/fileformat.html#the_database_header
	pageSize := int64(binary.BigEndian.Uint16(header[16:18]))
	if pageSize == 1 {
		pageSize = 65536
	}
	if want := pageSize * int64(binary.BigEndian.Uint32(header[28:32])); size < want {
		return &DamagedError{File: file, Reason: fmt.Sprintf("is truncated: it has %d of %d bytes", size, want)}
	}
	return nil
}

// quickCheck makes SQLite read the log and all pages. 1 GiB takes about two seconds, and much
// longer on a slow disk, so only ctx limits it.
func quickCheck(ctx context.Context, file string) error {
	db, err := sql.Open(driver(), file)
	if err != nil {
		return fmt.Errorf("open database %s: %w", file, err)
	}
	defer db.Close()
	var result string
	err = db.QueryRowContext(ctx, "PRAGMA quick_check(1)").Scan(&result)
	if ctx.Err() != nil {
		return fmt.Errorf("check database %s: %w", file, ctx.Err())
	}
	if err != nil {
		return &DamagedError{File: file, Reason: "is corrupt: " + err.Error()}
	}
	if result != "ok" {
		return &DamagedError{File: file, Reason: "is corrupt: " + result}
	}
	return nil
}

// driver returns the name of the SQLite driver that kine registers.
func driver() string {
	name := "sqlite3" // with cgo
	if !slices.Contains(sql.Drivers(), name) {
		name = "sqlite" // without cgo
	}
	return name
}

func markInitialised(file string) error {
	path := markerOf(file)
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	content := []byte("This database contains a cluster. kelp does not start if it finds the database empty.\n")
	if err := atomicfile.Write(path, content, 0o600); err != nil {
		return fmt.Errorf("write marker file of database: %w", err)
	}
	return nil
}

func markerOf(file string) string { return filepath.Join(filepath.Dir(file), markerName) }

// sizeOf returns the size of a file, 0 if it does not exist.
func sizeOf(path string) (int64, error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("get size of database: %w", err)
	}
	return info.Size(), nil
}

package kine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// The layout of SQLite's files and locks: https://www.sqlite.org/walformat.html and fileformat.html.
const (
	versionOffset, walVersion = 18, 2          // in the database
	sharedOffset, sharedBytes = 1<<30 + 2, 510 // locked by each connection to the database
	logHeaderBytes            = 32
	inUseOffset               = 128 // locked by each process that uses the index of the log
	// The index records whether it is valid, how many frames the log contains, and how many of them are merged.
	validOffset, framesOffset, mergedOffset = 12, 16, 96
)

// hold keeps the log of a database and its index on the disk. SQLite deletes both files with its last connection, and
// truncates the index with its first one. On a full disk it could not get their blocks and inodes back. So hold takes
// the locks of another process that has the database open, and does that work without freeing anything.
//
// Closing a file ends SQLite's locks on it, so the files stay open until the database is closed.
type hold struct {
	file            string
	database, index *os.File
}

// take locks the files that it has not locked yet. It skips a database that does not use a log yet, because SQLite needs
// that database alone to change its mode. If a lock fails, SQLite treats its files as usual.
func (h *hold) take() {
	if h.database == nil {
		h.database, _ = os.OpenFile(h.file, os.O_RDWR, 0) // missing before the first start
	}
	version := make([]byte, 1)
	if _, err := h.database.ReadAt(version, versionOffset); err != nil || version[0] != walVersion {
		return
	}
	if lock(h.database, unix.F_RDLCK, sharedOffset, sharedBytes) != nil || h.index != nil {
		return
	}
	index, err := os.OpenFile(h.file+"-shm", os.O_RDWR, 0)
	if err != nil {
		return
	}
	h.index = index
	isFirst := lock(index, unix.F_WRLCK, inUseOffset, 1) == nil
	if isFirst && zero(index) != nil {
		_ = lock(index, unix.F_UNLCK, inUseOffset, 1) // SQLite must not trust an old index
		return
	}
	_ = lock(index, unix.F_RDLCK, inUseOffset, 1)
}

// release marks a log that is completely merged as empty, unless the database is still in use. Call it after closing the database.
func (h *hold) release() {
	if h.index != nil && lock(h.index, unix.F_WRLCK, inUseOffset, 1) == nil && isMerged(h.index) {
		if log, err := os.OpenFile(h.file+"-wal", os.O_WRONLY, 0); err == nil {
			// If this fails, the next start checks the database as after a crash.
			_, _ = log.WriteAt(make([]byte, logHeaderBytes), 0)
			_ = log.Sync()
			_ = log.Close()
		}
	}
	_ = h.index.Close() // each of them can be nil
	_ = h.database.Close()
	*h = hold{file: h.file}
}

func isMerged(index *os.File) bool {
	header := make([]byte, mergedOffset+4)
	if _, err := index.ReadAt(header, 0); err != nil {
		return false
	}
	return header[validOffset] == 1 && binary.NativeEndian.Uint32(header[framesOffset:]) == binary.NativeEndian.Uint32(header[mergedOffset:])
}

// lock sets a lock that belongs to the open file, so SQLite in this process sees it as that of another process.
func lock(f *os.File, kind int16, offset, length int64) error {
	return unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: kind, Start: offset, Len: length})
}

// zero overwrites an index, so that SQLite builds it again from the log.
func zero(index *os.File) error {
	info, err := index.Stat()
	if err == nil {
		_, err = index.WriteAt(make([]byte, info.Size()), 0)
	}
	return err
}

// hasLog reports whether the write-ahead log of a database may contain writes.
func hasLog(file string) (bool, error) {
	log, err := os.Open(file + "-wal")
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("open log of database: %w", err)
	}
	defer log.Close()
	header := make([]byte, logHeaderBytes)
	_, err = log.ReadAt(header, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return false, fmt.Errorf("read log of database: %w", err)
	}
	return !bytes.Equal(header, make([]byte, logHeaderBytes)), nil
}

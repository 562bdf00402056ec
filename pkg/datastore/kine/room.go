package kine

import (
	"context"
	"database/sql"
	"os"
	"sync/atomic"

	"github.com/mattn/go-sqlite3"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/datastore/room"
)

const (
	// growthStep is the number of bytes by which the file of the database grows.
	growthStep = 1 << 20
	// minChunk is the least chunk size of a database that has several chunks. It must exceed the room.
	minChunk = 64 << 20
	// indexBytes is enough for the index of a log of keptLogBytes.
	indexBytes = 256 << 10
)

// files keeps room at the end of a database, in its log and in the index of the log.
type files struct {
	hold
	db *sql.DB
	// chunk is SQLite's chunk size. Each checkpoint truncates the database to the next multiple of it, which would
	// otherwise free the room.
	chunk atomic.Int64
	full  atomic.Bool // the disk
}

// Reserve implements room.Files. The log does not count, because a checkpoint makes it usable again.
func (f *files) Reserve(d room.Disk) (left int64) {
	f.full.Store(d.Full)
	if !d.InPlace || f.database == nil {
		return 0
	}
	room.AllocateFile(f.file+"-wal", 0, d.Room)
	if f.index != nil {
		room.Allocate(f.index, 0, indexBytes)
	}
	var pages, unused int64
	if err := f.db.QueryRow(sizesQuery).Scan(&pages, &unused); err != nil {
		return d.Room // the write shows what is wrong
	}
	wanted := (max(pages, pages-unused+d.Room) + growthStep - 1) / growthStep * growthStep
	size := min(extend(f.database, wanted), wanted)
	f.chunk.Store(chunkFor(size, pages))
	return size - pages + unused
}

// extend makes a database as long as the disk allows, up to wanted bytes. It returns the length that has blocks.
func extend(database *os.File, wanted int64) int64 {
	info, err := database.Stat()
	if err != nil {
		return 0
	}
	size := min(info.Size(), room.Allocated(database))
	if size >= wanted {
		return size
	}
	// Unlike a truncation, this cannot cut off what a checkpoint writes meanwhile.
	for size < wanted && unix.Fallocate(int(database.Fd()), 0, size, min(growthStep, wanted-size)) == nil {
		size = min(size+growthStep, wanted)
	}
	return size
}

// chunkFor returns a chunk size with which SQLite keeps a file at size bytes, of which the database occupies pages bytes.
// The chunks stay small: their size is a 32-bit number, and a database that outgrows the file gets a whole further chunk.
func chunkFor(size, pages int64) int64 {
	if size < pages {
		return 0
	}
	chunks := max(1, size/minChunk)
	return (size + chunks - 1) / chunks
}

// makeRoom merges the log if the disk is full, so that the next transaction starts at its beginning.
func (f *files) makeRoom(ctx context.Context) {
	if f.full.Load() {
		f.restartLog(ctx)
	}
}

// restartLog merges the log, and reports whether the next transaction overwrites it.
func (f *files) restartLog(ctx context.Context) bool {
	var busy, frames, merged int
	err := f.db.QueryRowContext(ctx, "PRAGMA wal_checkpoint(RESTART)").Scan(&busy, &frames, &merged)
	return err == nil && busy == 0
}

// connection is a connection to SQLite that follows the chunk size of its files.
type connection struct {
	*sqlite3.SQLiteConn
	files *files
	chunk int64
}

// ResetSession implements driver.SessionResetter. Package sql calls it before each further use of the connection.
func (c *connection) ResetSession(ctx context.Context) error {
	if err := c.followChunk(); err != nil {
		return err
	}
	return c.SQLiteConn.ResetSession(ctx)
}

func (c *connection) followChunk() error {
	chunk := c.files.chunk.Load()
	if chunk == c.chunk {
		return nil
	}
	c.chunk = chunk
	return c.SetFileControlInt("main", sqlite3.SQLITE_FCNTL_CHUNK_SIZE, int(chunk))
}

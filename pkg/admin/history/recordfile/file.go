package recordfile

import (
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	_ "github.com/mattn/go-sqlite3" // the driver that kine uses, too

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

const (
	// Name is that of the file in its directory, and DamagedName that of the last one that was set aside.
	Name        = "history.db"
	DamagedName = Name + ".damaged"
	logSuffix   = "-wal"
	// layout is the version of the tables.
	layout = 1
)

// With an exclusive lock, SQLite maps no file into memory, where a failing disk would end the process. A
// power cut can lose the last minutes, but leaves the file intact.
const settings = `
PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA temp_store = MEMORY;
PRAGMA cache_size = -256; PRAGMA wal_autocheckpoint = 250; PRAGMA journal_size_limit = 1048576;`

// The column era has the row number of the newest frame in coarse at that time. The column upto has the
// row number of the last frame in fine that a sum includes.
const tables = `
BEGIN;
CREATE TABLE fine (id INTEGER PRIMARY KEY, start INTEGER, mask INTEGER, upto INTEGER, checksum INTEGER, rows BLOB);
CREATE TABLE late (id INTEGER PRIMARY KEY, start INTEGER, mask INTEGER, upto INTEGER, checksum INTEGER, rows BLOB);
CREATE TABLE coarse (id INTEGER PRIMARY KEY, start INTEGER, mask INTEGER, upto INTEGER, checksum INTEGER, rows BLOB);
CREATE INDEX fine_start ON fine (start);
CREATE TABLE things (id INTEGER PRIMARY KEY AUTOINCREMENT, kind TEXT, name TEXT, era INTEGER);
CREATE TABLE events (id INTEGER PRIMARY KEY, time INTEGER, type TEXT, kind TEXT, name TEXT, severity TEXT, text TEXT, owner TEXT, era INTEGER);
CREATE TABLE marks (id INTEGER PRIMARY KEY, marks BLOB);
PRAGMA user_version = 1;
COMMIT;`

var errDamaged = errors.New("the file is damaged")

// File is the history of one server. The first write creates it. It is safe for concurrent use.
type File struct {
	dir string

	mu      sync.Mutex
	db      *sql.DB // nil while it is closed
	opened  fs.FileInfo
	things  things
	weights map[record.Key]float64
	// notices are events about the file itself, for the next write.
	notices []period.Event
}

// In returns the file in a directory. It does not touch the disk.
func In(dir string) *File { return &File{dir: dir} }

func (f *File) path() string { return filepath.Join(f.dir, Name) }

// Close closes the file until its next use.
func (f *File) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.close()
}

func (f *File) close() {
	if f.db != nil {
		_ = f.db.Close() // the next use replays the log
		f.db = nil
	}
}

// use runs a transaction. After an error, the next one opens the file again, or a new one if it is damaged.
func (f *File) use(do func(*sql.Tx) error) error {
	err := f.transact(do)
	if err == nil {
		return nil
	}
	f.close()
	if isDamage(err) {
		err = errors.Join(err, f.setAside())
	}
	return fmt.Errorf("use %s: %w", f.path(), err)
}

func isDamage(err error) bool {
	signs := []string{"malformed", "not a database", "unsupported file format", "no such table", "no such column", "no column named", "already exists", "Scan error"}
	return errors.Is(err, errDamaged) || slices.ContainsFunc(signs, func(sign string) bool { return strings.Contains(err.Error(), sign) })
}

func (f *File) setAside() error {
	if err := os.Rename(f.path(), filepath.Join(f.dir, DamagedName)); err != nil {
		return err
	}
	text := "a damaged file of the history was set aside as " + filepath.Join(f.dir, DamagedName)
	f.notices = []period.Event{{Time: time.Now(), Type: period.EventVerdict, Severity: period.Warning, Text: text}}
	return atomicfile.Remove(f.path() + logSuffix)
}

func (f *File) transact(do func(*sql.Tx) error) error {
	// Someone may have deleted, replaced or overwritten the file, which SQLite would not notice.
	info, err := os.Stat(f.path())
	if err != nil || !os.SameFile(info, f.opened) || !info.ModTime().Equal(f.opened.ModTime()) {
		f.close()
	}
	if f.db == nil {
		if err := f.open(); err != nil {
			return err
		}
	}
	tx, err := f.db.Begin()
	if err != nil {
		return err
	}
	if err := do(tx); err != nil {
		_ = tx.Rollback() // the caller closes the file
		return err
	}
	if err := tx.Commit(); err != nil {
		return err
	}
	f.opened, _ = os.Stat(f.path()) // nil makes the next use open it again
	return nil
}

func (f *File) open() error {
	if err := os.Mkdir(f.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	created, err := os.OpenFile(f.path(), os.O_CREATE|os.O_RDONLY, 0o600)
	if err != nil {
		return err
	}
	_ = created.Close() // nothing was written
	address := url.URL{Scheme: "file", Path: f.path(), OmitHost: true, RawQuery: "_locking_mode=EXCLUSIVE"}
	f.db, err = sql.Open("sqlite3", address.String())
	if err != nil {
		return err
	}
	f.db.SetMaxOpenConns(1)
	if _, err := f.db.Exec(settings); err != nil {
		return err
	}
	if err := f.prepare(); err != nil {
		return err
	}
	if _, err := f.db.Exec(incidentsTable); err != nil {
		return err
	}
	return f.things.load(f.db)
}

// prepare checks the file, and creates the tables in a new one.
func (f *File) prepare() error {
	var result string
	var found int
	err := f.db.QueryRow("SELECT * FROM pragma_quick_check, pragma_user_version").Scan(&result, &found)
	switch {
	case err != nil:
		return err
	case result != "ok":
		return errDamaged
	case found == 0:
		_, err = f.db.Exec(tables)
	case found != layout:
		err = fmt.Errorf("it has the layout %d, which this release does not know", found)
	}
	return err
}

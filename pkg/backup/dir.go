package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// The extensions of the files.
const (
	extension         = ".snapshot"
	compressed        = extension + ".zst"
	descriptionSuffix = ".json"
	partialSuffix     = ".partial"
)

// Entry is a snapshot and its description.
type Entry struct {
	Name string `json:"name"` // the file name
	snapshotfile.Metadata
	snapshotfile.Summary
	Size     int64     `json:"size"` // of the file, in bytes
	Verified time.Time `json:"verified"`
	Location string    `json:"location"`           // the path
	Uploaded string    `json:"uploaded,omitempty"` // the URL of the copy in the object store
	Problem  string    `json:"problem,omitempty"`
	// Missing says what could not be added to the snapshot.
	Missing []string `json:"missing,omitempty"`
}

// lacks returns the first thing that is missing, and how many more there are.
func (e Entry) lacks() string {
	if len(e.Missing) > 1 {
		return fmt.Sprintf("%s (and %d more)", e.Missing[0], len(e.Missing)-1)
	}
	return strings.Join(e.Missing, "")
}

// Dir is a directory of snapshots.
type Dir string

// Path returns the path of a snapshot. A name with a slash is a path already.
func (d Dir) Path(name string) string {
	if strings.ContainsRune(name, filepath.Separator) {
		return name
	}
	return filepath.Join(string(d), name)
}

// Make creates the directory, accessible for root only.
func (d Dir) Make() error {
	if err := atomicfile.MkdirAll(string(d), 0o700); err != nil {
		return fmt.Errorf("create snapshot directory: %w", err)
	}
	return nil
}

// List returns the snapshots, the oldest first. An entry has a Problem if its description is
// missing or does not match the file.
func (d Dir) List() ([]Entry, error) {
	files, err := os.ReadDir(string(d))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list snapshots: %w", err)
	}
	var list []Entry
	for _, f := range files {
		if isSnapshot(f.Name()) {
			list = append(list, d.entry(f.Name()))
		}
	}
	slices.SortFunc(list, func(a, b Entry) int { return cmp.Or(a.Created.Compare(b.Created), strings.Compare(a.Name, b.Name)) })
	return list, nil
}

func isSnapshot(name string) bool {
	return strings.HasSuffix(name, extension) || strings.HasSuffix(name, compressed)
}

func (d Dir) entry(name string) Entry {
	path := d.Path(name)
	e, err := readDescription(path)
	if err != nil {
		e.Problem = err.Error()
	}
	e.Name, e.Location = name, path
	return e
}

// readDescription reads the description of a snapshot, and compares the size of the file.
func readDescription(path string) (Entry, error) {
	var e Entry
	info, err := os.Stat(path)
	if err != nil {
		return e, fmt.Errorf("get file size: %w", err)
	}
	e.Size, e.Created = info.Size(), info.ModTime().UTC()
	found, err := atomicfile.ReadJSON(path+descriptionSuffix, &e)
	switch {
	case err != nil:
		return e, err
	case !found:
		return e, errors.New("description file is missing: re-create it with kelp snapshot verify")
	}
	if size := e.Size; size != info.Size() {
		e.Size = info.Size()
		return e, fmt.Errorf("file has %d bytes, want %d", e.Size, size)
	}
	return e, nil
}

// updateDescription writes the description of a snapshot that was verified again.
func updateDescription(s *snapshotfile.Snapshot, now time.Time) (Entry, error) {
	before, err := readDescription(s.File)
	if err != nil || before.SHA256 != s.Summary.SHA256 {
		before = fetched("") // someone has copied it here
	}
	return writeDescription(s, s.File, now, before)
}

// fetched returns what is known about a snapshot that a user has brought to this server. It is pinned,
// because retention would delete an old one at once.
func fetched(url string) Entry {
	return Entry{Metadata: snapshotfile.Metadata{Pinned: true}, Uploaded: url}
}

// writeDescription writes the description of a snapshot that was verified. It keeps whether the snapshot
// was pinned and uploaded before, which the file does not say.
func writeDescription(s *snapshotfile.Snapshot, path string, now time.Time, before Entry) (Entry, error) {
	info, err := os.Stat(path)
	if err != nil {
		return Entry{}, fmt.Errorf("get size of snapshot: %w", err)
	}
	e := Entry{
		Name: strings.TrimSuffix(filepath.Base(path), partialSuffix), Metadata: s.Metadata, Summary: s.Summary, Missing: s.Missing,
		Size: info.Size(), Verified: now.UTC().Truncate(time.Second), Location: strings.TrimSuffix(path, partialSuffix),
	}
	e.Pinned, e.Uploaded = e.Pinned || before.Pinned, before.Uploaded
	return e, atomicfile.WriteJSON(e.Location+descriptionSuffix, e)
}

// Delete removes a snapshot and its description.
func (d Dir) Delete(name string) error {
	if !isSnapshot(name) || strings.ContainsRune(name, filepath.Separator) {
		return fmt.Errorf("snapshot %q does not exist: list snapshots with: kelp snapshot list", name)
	}
	// The snapshot first: one without a description would be listed with a problem.
	if err := os.Remove(d.Path(name)); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("snapshot %q does not exist in %s", name, d)
	} else if err != nil {
		return fmt.Errorf("delete snapshot: %w", err)
	}
	if err := atomicfile.Remove(d.Path(name) + descriptionSuffix); err != nil {
		return err
	}
	return atomicfile.SyncDir(string(d))
}

// Retention limits the scheduled snapshots of a server.
type Retention struct {
	Keep   int           // the number of snapshots, 0 for no limit
	MaxAge time.Duration // 0 for no limit; the newest minKept always stay
}

// minKept is how many of the newest snapshots stay regardless of their age, in case the clock jumps
// ahead.
const minKept = 3

// surplus returns the scheduled snapshots of a server that exceed the retention. The list must start
// with the oldest one.
func (r Retention) surplus(list []Entry, o origin, now time.Time) []Entry {
	var surplus []Entry
	mine := scheduledOn(list, o)
	for i, e := range mine {
		newer := len(mine) - 1 - i
		tooMany := r.Keep > 0 && newer >= r.Keep
		tooOld := r.MaxAge > 0 && now.Sub(e.Created) > r.MaxAge && newer >= minKept
		if tooMany || tooOld {
			surplus = append(surplus, e)
		}
	}
	return surplus
}

// scheduledOn returns the snapshots to which the retention of a server applies.
func scheduledOn(list []Entry, o origin) []Entry {
	all := make([]snapshotfile.Metadata, len(list))
	for i, e := range list {
		all[i] = e.Metadata
	}
	o = o.among(all)
	list = slices.DeleteFunc(slices.Clone(list), func(e Entry) bool { return e.Problem != "" || !o.scheduledHere(e.Metadata) })
	if len(list) == 0 {
		return nil
	}
	// A server keeps its CAs if it creates a new cluster in an emptied datastore.
	cluster := list[len(list)-1].Cluster
	return slices.DeleteFunc(list, func(e Entry) bool { return e.Cluster != cluster })
}

// Prune deletes the snapshots of this server that exceed its retention, and returns them.
func (d Dir) Prune(owner Owner, now time.Time) ([]Entry, error) {
	o, err := originOf(owner)
	if err != nil {
		return nil, err
	}
	return d.prune(Retention{Keep: owner.Snapshots.Retain, MaxAge: time.Duration(owner.Snapshots.MaxAge)}, o, now)
}

func (d Dir) prune(r Retention, o origin, now time.Time) ([]Entry, error) {
	list, err := d.List()
	if err != nil {
		return nil, err
	}
	surplus := r.surplus(list, o, now)
	for _, e := range surplus {
		if err := d.Delete(e.Name); err != nil {
			return nil, err
		}
	}
	return surplus, nil
}

// removeAbandoned removes the files and directories that interrupted processes left behind.
func removeAbandoned(pattern string, now time.Time) error {
	paths, err := filepath.Glob(pattern)
	if err != nil {
		return fmt.Errorf("list abandoned files: %w", err)
	}
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && now.Sub(info.ModTime()) > abandonedAfter {
			if err := os.RemoveAll(path); err != nil {
				return fmt.Errorf("remove abandoned files: %w", err)
			}
		}
	}
	return nil
}

// abandonedAfter is the time since the last write after which a partial file belongs to no running
// process. A page takes milliseconds, and a stalled disk a minute.
const abandonedAfter = 10 * time.Minute

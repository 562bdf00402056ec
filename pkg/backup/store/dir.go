package store

import (
	"cmp"
	"context"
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
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// The reasons of snapshots.
const (
	Scheduled     = "schedule"
	OnDemand      = "on-demand"
	BeforeRestore = "before-restore"
	BeforeReset   = "before-reset"
	BeforeMove    = "before-move"
	BeforeUpgrade = "before-upgrade"
	BeforeUpdate  = "before-update" // an unattended upgrade
	BeforeAgent   = "before-agent"  // a server becomes an agent
)

// TimeInName is the layout of the time in the name of a snapshot, which has it in lower case.
const TimeInName = "20060102T150405Z"

// The extensions of the files.
const (
	Extension         = ".snapshot"
	Compressed        = Extension + ".zst"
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
	// LacksImages are the imported images that could not be uploaded with the copy.
	LacksImages []string `json:"lacksImages,omitempty"`
	// AwaitsImages is set while the copy is in the bucket, and the upload of its images has not ended.
	AwaitsImages bool `json:"awaitsImages,omitempty"`
	// Blobs has the size of each file of imported images that the snapshot needs in the directory of the cluster.
	// It is nil until that is known. The description of a copy in a bucket has the same field.
	Blobs map[string]int64 `json:"images,omitzero"`
	// Expired is set if the retention of the bucket has deleted the copy.
	Expired bool `json:"expired,omitempty"`
}

// Lacks returns the first thing that is missing, and how many more there are.
func (e Entry) Lacks() string { return firstOf(e.Missing) }

func firstOf(list []string) string {
	if len(list) > 1 {
		return fmt.Sprintf("%s (and %d more)", list[0], len(list)-1)
	}
	return strings.Join(list, "")
}

// ImagesError returns an error if the copy lacks imported images.
func (e Entry) ImagesError() error {
	if len(e.LacksImages) == 0 {
		return nil
	}
	return hint.New(fmt.Sprintf("the copy of snapshot %s lacks the imported image %s", e.Name, firstOf(e.LacksImages)),
		"if kelp image list shows that servers lack it, import or delete it; then run: kelp snapshot save")
}

// dir returns the directory that contains the snapshot.
func (e Entry) dir() Dir { return Dir(filepath.Dir(e.Location)) }

// save writes the description.
func (e Entry) save() error { return atomicfile.WriteJSON(e.Location+descriptionSuffix, e) }

// Dir is a directory of snapshots.
type Dir string

// Path returns the path of a snapshot. A name with a slash is a path already.
func (d Dir) Path(name string) string {
	if strings.ContainsRune(name, filepath.Separator) {
		return name
	}
	return filepath.Join(string(d), name)
}

// create creates the directory, accessible for root only. It fails if writes to it would hang.
func (d Dir) create() error {
	if err := disk.AcceptsWrites(context.Background(), string(d)); err != nil {
		return err
	}
	if err := atomicfile.MkdirAll(string(d), 0o700); err != nil {
		return fmt.Errorf("create snapshot directory: %w", err)
	}
	return nil
}

// List returns the snapshots, the oldest first. An entry has a Problem if its description is
// missing or does not match the file.
func (d Dir) List() ([]Entry, error) {
	return disk.Ask(context.Background(), disk.Request{Dir: string(d), Operation: "list snapshots in", Limit: disk.Patience}, d.list)
}

func (d Dir) list() ([]Entry, error) {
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
	return inOrder(list), nil
}

// inOrder sorts snapshots, the oldest first.
func inOrder(list []Entry) []Entry {
	slices.SortFunc(list, func(a, b Entry) int { return cmp.Or(a.Created.Compare(b.Created), strings.Compare(a.Name, b.Name)) })
	return placeFuture(list, time.Now())
}

func isSnapshot(name string) bool {
	return strings.HasSuffix(name, Extension) || strings.HasSuffix(name, Compressed)
}

func (d Dir) entry(name string) Entry {
	path := d.Path(name)
	e, err := readDescription(path)
	if err == nil && e.Namespace != "" { // somebody has copied it here, and it must not count as a backup
		err = fmt.Errorf("it contains only namespace %s", e.Namespace)
	}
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

// UpdateDescription writes the description of a snapshot that was verified again.
func UpdateDescription(s *snapshotfile.Snapshot, now time.Time) (Entry, error) {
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
	e.Expired, e.LacksImages = before.Expired, before.LacksImages
	e.AwaitsImages = before.AwaitsImages
	e.Blobs = before.Blobs
	return e, e.save()
}

// Delete removes a snapshot and its description.
func (d Dir) Delete(name string) error {
	if !isSnapshot(name) || strings.ContainsRune(name, filepath.Separator) {
		return hint.Wrap(fmt.Errorf("snapshot %q does not exist", name), "kelp snapshot list shows the names")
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

// RemoveAbandoned removes the files and directories that interrupted processes left behind.
func RemoveAbandoned(pattern string, now time.Time) error {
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

// removePartial removes the abandoned files of kelp. Other programs may use the directory, and the same
// suffix.
func (d Dir) removePartial(now time.Time) error {
	for _, name := range []string{"*" + Extension, "*" + Compressed} {
		for _, suffix := range []string{partialSuffix, progressSuffix} {
			if err := RemoveAbandoned(d.Path(name+suffix), now); err != nil {
				return err
			}
		}
	}
	return nil
}

// abandonedAfter is the time since the last write after which a partial file belongs to no running
// process. A page takes milliseconds, and a stalled disk a minute.
const abandonedAfter = 10 * time.Minute

// ObjectName returns the name of a file without its extensions.
func ObjectName(file string) string {
	return strings.TrimSuffix(strings.TrimSuffix(file, ".zst"), Extension)
}

// MayHaveFile reports whether a directory has a snapshot now, or cannot be read, or is missing.
func MayHaveFile(dir, name string) bool {
	if !atomicfile.Exists(dir) {
		return true
	}
	for _, suffix := range []string{Extension, Compressed} {
		_, err := os.Lstat(filepath.Join(dir, name+suffix))
		if !errors.Is(err, fs.ErrNotExist) {
			return true
		}
	}
	return false
}

// Reserve keeps other callers from getting the name of a snapshot until release. It returns fs.ErrExist if the name is
// taken.
func (d Dir) Reserve(name string) (release func(), err error) {
	if err := d.create(); err != nil {
		return nil, err
	}
	partial, err := os.OpenFile(d.Path(name)+partialSuffix, os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	release = func() { _ = os.Remove(partial.Name()) } // Add has renamed it, or a later one removes it
	_ = partial.Close()                                // it is empty
	if atomicfile.Exists(d.Path(name)) {
		release()
		return nil, fs.ErrExist
	}
	return release, nil
}

// Add creates a snapshot. It gets its final name after it was written to the disk and verified.
func (d Dir) Add(ctx context.Context, name, passphrase string, fill func(*os.File) error) (Entry, error) {
	if err := d.create(); err != nil {
		return Entry{}, err
	}
	if err := d.removePartial(time.Now()); err != nil {
		return Entry{}, err
	}
	path := d.Path(name)
	if _, err := os.Stat(path); err == nil {
		return Entry{}, fmt.Errorf("snapshot %s already exists: try again", name)
	}
	defer os.Remove(path + partialSuffix)
	if err := write(path+partialSuffix, fill); err != nil {
		return Entry{}, fmt.Errorf("write snapshot: %w", err)
	}
	read, err := snapshotfile.OpenContext(ctx, path+partialSuffix, snapshotfile.Passphrases(passphrase))
	if err != nil {
		return Entry{}, fmt.Errorf("verify snapshot: %w", err)
	}
	e, err := writeDescription(read, path+partialSuffix, time.Now(), Entry{})
	if err != nil {
		return Entry{}, err
	}
	return e, complete(path)
}

// complete gives a verified snapshot its final name.
func complete(path string) error {
	if err := os.Rename(path+partialSuffix, path); err != nil {
		return fmt.Errorf("rename snapshot: %w", err)
	}
	return atomicfile.SyncDir(filepath.Dir(path))
}

// write creates a file and syncs it to the disk.
func write(path string, fill func(*os.File) error) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("create file: %w", err)
	}
	err = fill(f)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

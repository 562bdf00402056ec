package manifests

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// recordName is the file name of the record in the manifests directory.
const recordName = ".applied.json"

// record lists the files that were applied from a directory. A missing file was deleted only if the
// record lists it: a directory on a new machine, a new disk or without its mount has no record.
type record struct {
	// Directory identifies the directory. A copy of the record in another directory is ignored.
	Directory string `json:"directory"`
	// Epoch is the restore generation. After a restore, the cluster may contain objects of files
	// that were deleted before.
	Epoch string `json:"epoch,omitempty"`
	// Files contains the mount point of each file. Both are relative to the directory.
	Files map[string]string `json:"files"`
	// Copies contains the time of modification of each copy of a packaged manifest, in nanoseconds.
	Copies map[string]int64 `json:"copies,omitempty"`
}

// directory is the manifests directory of this server.
type directory struct {
	paths  config.Paths
	hashes *hashes
	record record
	mounts map[string]string // mount points by subdirectory, as of the last read
	copies map[string]int64  // see record.Copies, as of the last read
	found  listing           // as of the last read

	// firstHashes contains the hash that each copy had when this process first saw it.
	firstHashes map[string]string
}

func (d *directory) read() ([]File, error) {
	if err := d.load(); err != nil {
		return nil, err
	}
	found, mounts, err := scan(d.paths.Manifests, d.hashes)
	if err != nil {
		return nil, err
	}
	d.found = found
	files := slices.DeleteFunc(slices.Clone(found.files), func(f File) bool { return isPackaged(f.Path) })
	d.mounts = mounts
	d.copies = copiesIn(d.paths.Manifests)
	if d.wasEmptied(files) {
		d.record.Files = nil
	}
	return files, nil
}

// wasEmptied reports whether the copies of the packaged manifests have vanished together with all recorded files.
// The leader may have written new copies since.
func (d *directory) wasEmptied(files []File) bool {
	for name, modified := range d.record.Copies {
		if now, exists := d.copies[name]; exists && now == modified {
			return false
		}
	}
	return len(d.record.Copies) > 0 && !slices.ContainsFunc(files, func(f File) bool { return d.applied(f.Path) })
}

func (d *directory) reread() ([]File, error) {
	now := *d
	files, err := now.read()
	if err != nil {
		return nil, err
	}
	sameDirectory := now.record.Directory == d.record.Directory && now.record.Epoch == d.record.Epoch
	isForgotten := len(now.record.Files) < len(d.record.Files)
	if !sameDirectory || isForgotten || !maps.Equal(now.mounts, d.mounts) {
		return nil, errChanged
	}
	return files, nil
}

// load reads the record. If another program such as rsync --delete removed it, the last one stays
// valid while kelp runs.
func (d *directory) load() error {
	var st unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, d.paths.Manifests, 0, unix.STATX_INO|unix.STATX_BTIME, &st); err != nil {
		return fmt.Errorf("read manifests directory %s: %w", d.paths.Manifests, err)
	}
	current, err := fencing.Current(d.paths)
	if err != nil {
		return err
	}
	// A new directory can have the inode of a deleted one, but not its creation time.
	here := record{Directory: fmt.Sprintf("%d-%d.%09d", st.Ino, st.Btime.Sec, st.Btime.Nsec), Epoch: current.ID}
	last := d.record
	text, err := os.ReadFile(filepath.Join(d.paths.Manifests, recordName))
	switch {
	case err == nil:
		last = record{}
		if json.Unmarshal(text, &last) != nil {
			last = record{} // nothing is pruned
		}
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("read record of applied manifests: %w", err)
	}
	if last.Directory == here.Directory && last.Epoch == here.Epoch {
		here.Files = last.Files
		here.Copies = last.Copies
	}
	d.record = here
	return nil
}

func (d *directory) applied(file string) bool {
	mount, listed := d.record.Files[file]
	return listed && mount == d.mountOf(file)
}

// mountOf returns the mount point of a file. The file need not exist.
func (d *directory) mountOf(file string) string {
	for dir := path.Dir(file); ; dir = path.Dir(dir) {
		if mount, exists := d.mounts[dir]; exists || dir == "." {
			return mount
		}
	}
}

func (d *directory) setApplied(files []string) error {
	next := d.record
	next.Copies = d.copies
	next.Files = map[string]string{}
	for file, mount := range d.record.Files {
		if mount != d.mountOf(file) {
			next.Files[file] = mount // its file system is not mounted
		}
	}
	for _, file := range files {
		next.Files[file] = d.mountOf(file)
	}
	if err := atomicfile.WriteJSON(filepath.Join(d.paths.Manifests, recordName), next); err != nil {
		return err
	}
	d.record = next
	return nil
}

package store

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/moby/sys/mountinfo"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// shared returns the directory of the cluster, or "" if this server does not save its backups in one.
func (owner Owner) shared() Dir { return Dir(owner.Snapshots.Shared(owner.S3)) }

// Shares reports whether Dir is the directory of the cluster.
func (owner Owner) Shares() bool { return owner.shared() != "" && owner.Dir == owner.shared() }

// FallsBack reports whether Dir is on the server's own disk, in place of the directory of the cluster.
func (owner Owner) FallsBack() bool { return owner.shared() != "" && owner.Dir != owner.shared() }

// Located returns the server with the directory in which it can save now. That is on its own disk while the
// directory of the cluster is not mounted, or hangs. Located writes nothing.
func (owner Owner) Located() Owner { return owner.Assuming(owner.CheckMounted() == nil) }

// Assuming is Located for a caller that knows whether the directory of the cluster is mounted.
func (owner Owner) Assuming(mounted bool) Owner {
	switch {
	case owner.shared() == "":
	case mounted:
		owner.Dir = owner.shared()
	default:
		owner.Dir = Dir(owner.Paths.Snapshots)
	}
	return owner
}

// CheckMounted returns an error if this server should use the directory of the cluster, and cannot.
func (owner Owner) CheckMounted() error {
	dir := owner.shared()
	if dir == "" {
		return nil
	}
	r := disk.Request{Dir: string(dir), Operation: "find snapshots in", Limit: disk.Patience}
	mounted, err := disk.Ask(context.Background(), r, func() (bool, error) { return owner.isMounted(dir), nil })
	if err != nil || mounted {
		return err
	}
	return errNotMounted(dir, owner.Node)
}

func errNotMounted(dir Dir, node string) error {
	return hint.New(fmt.Sprintf("the backup directory %s is not mounted on %s", dir, node),
		fmt.Sprintf("mount it there; or to start over in an empty directory, run: mkdir -p -m 700 %s; touch %s",
			printable.ShellWord(string(dir)), printable.ShellWord(dir.Path(dirMarker))))
}

// isMounted tells a directory from its bare mount point. One that has lost its marker is not mounted, or was
// replaced. One that this server has never used needs no marker if there is other evidence.
func (owner Owner) isMounted(dir Dir) bool {
	if atomicfile.Exists(dir.Path(dirMarker)) {
		return true
	}
	files, err := os.ReadDir(string(dir))
	if err != nil || owner.hasMarked(dir) {
		return false
	}
	isOwnSetting := owner.Snapshots.Dir != ""
	hasSnapshots := slices.ContainsFunc(files, func(f os.DirEntry) bool { return isSnapshot(f.Name()) })
	isMountPoint, _ := mountinfo.Mounted(string(dir)) // false after an error
	return isOwnSetting || hasSnapshots || isMountPoint
}

func (owner Owner) hasMarked(dir Dir) bool {
	r, _ := owner.dirRecord()
	return r.Marked && Dir(filepath.Clean(string(r.Dir))) == dir
}

// CheckNotLost returns an error if this server has had snapshots in a directory that is now a bare mount point.
func (owner Owner) CheckNotLost(dir Dir) error {
	if owner.hasMarked(dir) && !atomicfile.Exists(dir.Path(dirMarker)) {
		return errNotMounted(dir, owner.Node)
	}
	return nil
}

// Mark makes an existing directory one that servers recognize as mounted.
func (d Dir) Mark() error {
	_, err := atomicfile.WriteIfChanged(d.Path(dirMarker), nil, 0o600)
	return err
}

// Leftovers returns the snapshots that remain on the server's own disk while it uses the directory of the cluster.
func (owner Owner) Leftovers() ([]Entry, error) {
	own := Dir(owner.Paths.Snapshots)
	if !owner.Shares() || isSameDirectory(own, owner.Dir) {
		return nil, nil
	}
	return own.List()
}

func isSameDirectory(a, b Dir) bool {
	first, firstErr := os.Stat(string(a))
	second, secondErr := os.Stat(string(b))
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
}

// List returns the snapshots in the directory and the Leftovers, the oldest first.
func (owner Owner) List() ([]Entry, error) {
	list, err := owner.Dir.List()
	if err != nil {
		return nil, err
	}
	leftovers, err := owner.Leftovers()
	leftovers = slices.DeleteFunc(leftovers, func(e Entry) bool {
		return slices.ContainsFunc(list, func(other Entry) bool { return other.Name == e.Name }) // a user has copied it
	})
	if len(leftovers) == 0 {
		return list, err
	}
	return inOrder(append(list, leftovers...)), nil
}

// DirWith returns the directory in which to look for a name that Dir.Resolve accepts.
func (owner Owner) DirWith(name string) Dir {
	has := func(d Dir) bool {
		file, err := d.Resolve(name)
		return err != nil || atomicfile.Exists(file) // the caller gets the same error
	}
	if own := Dir(owner.Paths.Snapshots); owner.Shares() && !has(owner.Dir) && has(own) {
		return own
	}
	return owner.Dir
}

package preflight

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	minFree = disk.StartSpace
	// lowFree is the free space in bytes at which the kubelet evicts pods on a small disk.
	lowFree = 1 << 30
	// minInodes is the number of inodes that unpacked images need.
	minInodes = 10_000
)

// Disk describes the file system of the data directory.
type Disk struct {
	Path     string // the data directory, or its nearest parent that exists
	Missing  bool   // the data directory does not exist
	NotDir   bool   // Path is not a directory
	ReadOnly bool
	NoExec   bool   // programs cannot be executed
	Free     uint64 // bytes
	Reserve  uint64 // bytes that kelp leaves free, just above those at which the kubelet evicts pods
	Inodes   uint64 // free inodes
	Limited  bool   // the file system has a fixed number of inodes
	Magic    uint32 // type of the file system, see statfs(2)
}

// Usable reports whether files in the data directory can be read.
func (d Disk) Usable() bool { return d.Path != "" && !d.NotDir }

// observeDisk returns the file system of dir, which may not exist.
func observeDisk(dir string) (Disk, error) {
	d := Disk{Path: dir}
	for {
		info, err := os.Stat(d.Path)
		switch {
		case errors.Is(err, fs.ErrNotExist) && d.Path != "/":
			d.Path, d.Missing = filepath.Dir(d.Path), true
			continue
		case errors.Is(err, unix.ENOTDIR):
			d.Path = filepath.Dir(d.Path)
			continue
		case err != nil:
			return Disk{}, fmt.Errorf("check %s: %w", d.Path, err)
		}
		d.NotDir = !info.IsDir()
		break
	}
	var st unix.Statfs_t
	if err := unix.Statfs(d.Path, &st); err != nil {
		return Disk{}, fmt.Errorf("check file system of %s: %w", d.Path, err)
	}
	d.ReadOnly = st.Flags&unix.ST_RDONLY != 0 || errors.Is(unix.Access(d.Path, unix.W_OK), unix.EROFS)
	d.NoExec = st.Flags&unix.ST_NOEXEC != 0
	space, err := disk.Measure(d.Path)
	if err != nil {
		return Disk{}, err
	}
	d.Free, d.Reserve = uint64(space.Free), uint64(space.Reserve())
	d.Inodes, d.Limited = st.Ffree, st.Files > 0
	d.Magic = uint32(st.Type)
	return d, nil
}

// minDatastoreFree is the free space in bytes that a datastore needs for its next writes.
const minDatastoreFree = 16 << 20

// checkDatastoreDisk reports a disk of the datastore that is full or read-only. The check of the data
// directory reports it if both are on the same disk.
func checkDatastoreDisk(dataDir, dir string, d Disk) []Finding {
	const check = "datastore directory"
	other, err := observeDisk(dataDir)
	if err != nil || disk.Same(other.Path, d.Path) {
		return nil
	}
	switch {
	case d.ReadOnly:
		return []Finding{failure(check, dir+" is on a read-only file system", health.DiskReadOnly.Remedy()).WithCode(health.DiskReadOnly)}
	case d.Free < minDatastoreFree:
		return []Finding{failure(check, fmt.Sprintf("the disk of %s is full: %s free", dir, printable.Size(d.Free)), health.DiskFull.Remedy()).WithCode(health.DiskFull)}
	}
	return nil
}

// noOverlay are the file systems that overlayfs rejects for its upper directory, by type.
var noOverlay = map[uint32]string{
	unix.OVERLAYFS_SUPER_MAGIC: "overlay",
	unix.NFS_SUPER_MAGIC:       "nfs",
	unix.SMB_SUPER_MAGIC:       "smb",
	unix.SMB2_SUPER_MAGIC:      "smb",
	unix.CIFS_SUPER_MAGIC:      "cifs",
	unix.MSDOS_SUPER_MAGIC:     "vfat",
	unix.EXFAT_SUPER_MAGIC:     "exfat",
	unix.V9FS_MAGIC:            "9p",
	unix.ECRYPTFS_SUPER_MAGIC:  "ecryptfs",
}

func checkDisk(cfg config.Config, d Disk, err error) []Finding {
	const check = "data directory"
	dir := cfg.DataDir
	const move = "use another directory with --data-dir"
	switch {
	case err != nil:
		return []Finding{failure(check, err.Error(), move)}
	case d.NotDir && d.Path == dir:
		return []Finding{failure(check, dir+" is not a directory", move)}
	case d.NotDir:
		return []Finding{failure(check, fmt.Sprintf("cannot create %s: %s is not a directory", dir, d.Path), move)}
	case d.ReadOnly && wasReady(cfg): // another directory would lack the data
		return []Finding{failure(check, dir+" is on a read-only file system", health.DiskReadOnly.Remedy()).WithCode(health.DiskReadOnly)}
	case d.ReadOnly:
		return []Finding{failure(check, dir+" is on a read-only file system", "mount it writable, or "+move).WithCode(health.DiskReadOnly)}
	case d.Free < minFree && wasReady(cfg):
		return []Finding{failure(check, fmt.Sprintf("%s does not have enough space: %s free", dir, printable.Size(d.Free)), "free some space").WithCode(health.DiskFull)}
	case d.Limited && d.Inodes < minInodes && wasReady(cfg):
		return []Finding{failure(check, fmt.Sprintf("%s does not have enough free inodes: %d", dir, d.Inodes), "delete some files").WithCode(health.DiskFull)}
	case d.Free < minFree:
		return []Finding{failure(check, fmt.Sprintf("%s does not have enough space: %s free, %s required", dir, printable.Size(d.Free), printable.Size(minFree)), "free some space, or "+move).WithCode(health.DiskFull)}
	case d.Limited && d.Inodes < minInodes:
		return []Finding{failure(check, fmt.Sprintf("%s does not have enough free inodes: %d", dir, d.Inodes), "delete some files, or "+move).WithCode(health.DiskFull)}
	}
	var found []Finding
	if d.NoExec && !cfg.Components.DisableAgent {
		f := failure(check, dir+" is on a file system that is mounted with noexec, but containers need the programs in it", "remount it with mount -o remount,exec and change /etc/fstab, or "+move)
		f.OnlyNode = true
		f.Command = fmt.Sprintf(`mount -o remount,exec "$(stat -c %%m %q)"`, d.Path+"/")
		found = append(found, f)
	}
	if d.Free < max(lowFree, d.Reserve) {
		found = append(found, warning(check, fmt.Sprintf("%s has only %s of free space", dir, printable.Size(d.Free)), "free some space, or the kubelet will evict pods"))
	} else {
		found = append(found, good(check, fmt.Sprintf("%s has %s of free space", dir, printable.Size(d.Free))))
	}
	if name, bad := noOverlay[d.Magic]; bad && !cfg.Components.DisableAgent && usesOverlay(cfg) {
		found = append(found, overlayFailure(cfg, fmt.Sprintf("%s is on %s, which overlayfs does not support", dir, name), "a local disk"))
	}
	return found
}

// wasReady reports whether kelp was ready with this data directory. Then the snapshotter cannot change.
func wasReady(cfg config.Config) bool { return atomicfile.Exists(cfg.Paths().LastConfig) }

// tolerateLowSpace lets a machine that was ready before start on a full disk. A restart must not end what
// would have kept running, and only a kelp that runs deletes images, purges volumes and sends alerts.
func (r Report) tolerateLowSpace(cfg config.Config) Report {
	if !wasReady(cfg) {
		return r
	}
	return r.tolerate(func(f Finding) bool { return f.Code == health.DiskFull })
}

// overlayFailure advises a place on which overlayfs works, and the other snapshotter if kelp would
// accept it.
func overlayFailure(cfg config.Config, text, place string) Finding {
	const check = "data directory"
	if wasReady(cfg) {
		return failure(check, text, "move the data directory to "+place+"; the snapshotter of this node can no longer be changed")
	}
	return failure(check, text, "use a directory on "+place+", or --snapshotter=native").WithCommand(useNativeSnapshotter)
}

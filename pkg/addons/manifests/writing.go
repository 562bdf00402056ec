package manifests

import (
	"errors"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// errWriting is returned for a file that may not be complete. Its first part can be a valid manifest.
var errWriting = errors.New("another program has the file open for writing; kelp applies it when that closes it")

// networkFileSystems reject leases also for files that no program writes.
var networkFileSystems = []uint32{unix.NFS_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC}

// hasWriter reports whether a process has a file open for writing: then the kernel grants no read lease.
func hasWriter(f *os.File) bool {
	var fs unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &fs) != nil || slices.Contains(networkFileSystems, uint32(fs.Type)) {
		return false
	}
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	if err == nil {
		_, _ = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK) // closing the file also ends the lease
	}
	return errors.Is(err, unix.EAGAIN)
}

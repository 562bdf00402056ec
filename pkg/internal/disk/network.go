package disk

import "slices"

// networkTypes are the file systems whose data is on other machines. Those that a hypervisor shares, such as virtiofs,
// are on the same hardware.
var networkTypes = []string{
	"nfs", "nfs4", "cifs", "smb3", "ceph", "lustre", "beegfs", "afs",
	"fuse.glusterfs", "fuse.ceph-fuse", "fuse.sshfs", "fuse.rclone", "fuse.s3fs", "fuse.gcsfuse", "fuse.juicefs",
}

// IsOnNetwork reports whether an existing directory is on a network file system. It waits for one that hangs.
func IsOnNetwork(dir string) bool {
	m := mountOf(dir)
	return m != nil && slices.Contains(networkTypes, m.FSType)
}

// IsVolatile reports whether an existing directory is on a file system that a reboot empties.
func IsVolatile(dir string) bool {
	m := mountOf(dir)
	return m != nil && slices.Contains([]string{"tmpfs", "ramfs", "devtmpfs", "proc", "sysfs"}, m.FSType)
}

package identity

import (
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/config"
)

// mountsOf returns the mount points on the paths to the datastore and the node's data, sorted and
// without the root directory.
func mountsOf(paths config.Paths) []string {
	var mounts []string
	for _, dir := range []string{paths.Etcd, paths.SQLite, paths.TLS, paths.AgentTLS} {
		if resolved, err := filepath.EvalSymlinks(dir); err == nil {
			dir = resolved
		}
		for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			if isMount(dir) {
				mounts = append(mounts, dir)
			}
		}
	}
	slices.Sort(mounts)
	return slices.Compact(mounts)
}

// isMount reports whether a file system is mounted at a directory. Linux reports bind mounts from
// version 5.8 on.
func isMount(dir string) bool {
	var own, parent unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, dir, 0, 0, &own) != nil || unix.Statx(unix.AT_FDCWD, filepath.Dir(dir), 0, 0, &parent) != nil {
		return false
	}
	return own.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0 || own.Dev_major != parent.Dev_major || own.Dev_minor != parent.Dev_minor
}

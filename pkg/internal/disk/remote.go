package disk

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moby/sys/mountinfo"

	"github.com/kelp-project/kelp/pkg/internal/disk/diskcall"
)

// maxLinks is the number of symbolic links that the kernel follows in one path.
const maxLinks = 40

// remoteType matches the types of file systems whose answers come from a server or a program.
var remoteType = regexp.MustCompile(`^(nfs4?|cifs|smb3|ceph|9p|virtiofs|autofs|fuse(blk)?(\..*)?)$`)

// remote has the mounts of these types. Reading them for each call would be slow on a node with many pods.
var remote struct {
	sync.Mutex
	mounts []*mountinfo.Info
	read   time.Time
}

// awaitServer returns when the server of a network mount has answered a child. A thread that looks up a
// name for which another one waits already cannot be killed, and would keep a command from exiting.
func awaitServer(ctx context.Context, dir string) {
	path, err := filepath.Abs(dir)
	mounts := remoteMounts()
	if err == nil && len(mounts) > 0 && passesMount(path, mounts, maxLinks) {
		_, _ = callInChild(ctx, diskcall.Reach, path) // an error is an answer, too
	}
}

func remoteMounts() []*mountinfo.Info {
	remote.Lock()
	defer remote.Unlock()
	if time.Since(remote.read).Abs() > time.Second {
		onlyRemote := func(m *mountinfo.Info) (skip, stop bool) { return !remoteType.MatchString(m.FSType), false }
		remote.mounts, _ = mountinfo.GetMounts(onlyRemote) // without them, a call still has its limit
		remote.read = time.Now()
	}
	return remote.mounts
}

// passesMount reports whether an absolute path leads into one of the mounts. It does not touch them.
func passesMount(path string, mounts []*mountinfo.Info, links int) bool {
	at := "/"
	names := strings.Split(path, "/")
	for i, name := range names {
		at = filepath.Join(at, name)
		if slices.ContainsFunc(mounts, func(m *mountinfo.Info) bool { return m.Mountpoint == at }) {
			return true
		}
		target, err := os.Readlink(at)
		if err != nil {
			continue // it is no link
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(at), target)
		}
		return links > 0 && passesMount(filepath.Join(target, filepath.Join(names[i+1:]...)), mounts, links-1)
	}
	return false
}

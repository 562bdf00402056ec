package filelimits

import (
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
)

// Logs are the kubelet's settings for the logs of containers.
type Logs struct {
	Dir      string
	MaxSize  int64 // bytes
	MaxFiles int64
}

// rule limits the files below a directory that match a pattern.
type rule struct {
	dir, pattern string
	limit        int64 // bytes
	// head and tail are the bytes that stay of the beginning or of the end. At most one is set.
	head, tail int64
	// files is how many of the newest files stay in each directory, or 0 for all.
	files int
}

const (
	kib = 1 << 10
	mib = 1 << 20
)

func runtimeRules(p config.Paths) []rule {
	bundles := filepath.Join(p.ContainerdState, "io.containerd.runtime.v2.task")
	sandboxes := filepath.Join(p.ContainerdRoot, "io.containerd.grpc.v1.cri", "sandboxes")
	pods := filepath.Join(p.KubeletRoot, "pods")
	return []rule{
		// It is in memory. The shim decodes all of it after each failure, so no part of a line may stay.
		{dir: bundles, pattern: "*/*/log.json", limit: 64 * kib},
		{dir: sandboxes, pattern: "*/host*", limit: 16 * mib, head: mib},
		{dir: sandboxes, pattern: "*/resolv.conf", limit: 16 * mib, head: mib},
		{dir: pods, pattern: "*/etc-hosts", limit: 16 * mib, head: mib},
		// The kubelet reads the last 4 KiB of a termination log, and leaves one behind at each restart.
		{dir: pods, pattern: "*/containers/*/*", limit: mib, tail: 64 * kib, files: 10},
	}
}

// rules limits each log to twice what the kubelet keeps of a container. The kubelet compresses one log
// before it rotates the next, so those of a faster writer get larger each time. Without an API server,
// it may not run at all. What stays is enough for it to rotate the file.
func (l Logs) rules() []rule {
	if l.MaxSize <= 0 {
		return nil // the user has turned rotation off
	}
	current := rule{dir: l.Dir, pattern: "*/*/*.log", limit: 2 * l.MaxSize * l.MaxFiles, tail: l.MaxSize}
	uncompressed := current
	uncompressed.pattern += ".*[0-9]"
	return []rule{current, uncompressed}
}

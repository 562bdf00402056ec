package clock

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sys/unix"
)

// buildSkew is how far the clock of the build machine may have been ahead.
const buildSkew = 24 * time.Hour

// Unset reports whether a clock is behind the build time of kelp, which is zero if it is unknown.
func Unset(now, built time.Time) bool { return now.Before(built.Add(-buildSkew)) }

// Resume sets a clock that was not set since the boot to the time of the last write in the data
// directory, so that a board without a battery or a time server runs its pods.
func Resume(ctx context.Context, dataDir string, built time.Time) {
	last, ok := resumeAt(dataDir, time.Now(), built)
	if !ok {
		return
	}
	at := unix.NsecToTimeval(last.UnixNano())
	if err := unix.Settimeofday(&at); err != nil {
		log.G(ctx).WithError(err).Warn("failed to set clock to the last known time")
		return
	}
	log.G(ctx).Warn("clock was not set, continuing from the last known time")
}

// written matches the datastore, the certificates and the state of containerd in a data directory.
var written = []string{"server/db/sqlite/*", "server/db/etcd/member/wal/*", "server/tls/*", "agent/*", "agent/containerd/*/*.db"}

// resumeAt returns the last known time. It reports false if the clock is set, or the machine is new.
func resumeAt(dataDir string, now, built time.Time) (last time.Time, ok bool) {
	if !Unset(now, built) {
		return now, false
	}
	last = built
	for _, pattern := range written {
		paths, _ := filepath.Glob(filepath.Join(dataDir, pattern))
		for _, path := range paths {
			info, err := os.Stat(path)
			if err != nil || info.IsDir() {
				continue
			}
			ok = true
			if info.ModTime().After(last) {
				last = info.ModTime()
			}
		}
	}
	return last, ok
}

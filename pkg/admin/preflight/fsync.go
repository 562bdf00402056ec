package preflight

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/health"
)

const (
	// maxFsync is etcd's recommended limit for the 99th percentile. SQLite waits for the disk, too.
	maxFsync = 10 * time.Millisecond
	// fsyncTries and fsyncLimit limit the measurement. A fast disk needs less than 100 ms.
	fsyncTries = 60
	fsyncLimit = time.Second
	// fsyncSize is the typical size of a record in etcd's log, in bytes.
	fsyncSize = 2300
	// fsyncStall is the time after which a disk counts as hanging. Clients of the datastore time
	// out at about the same time.
	fsyncStall = 3 * time.Second
)

// errStalled means that a write did not return.
var errStalled = errors.New("the disk hangs")

// Fsyncs are the durations of writes with fsync.
type Fsyncs struct {
	Durations []time.Duration
	Err       error // why nothing was measured
}

func (s Fsyncs) quantile(q float64) time.Duration {
	sorted := slices.Sorted(slices.Values(s.Durations))
	return sorted[min(int(q*float64(len(sorted))), len(sorted)-1)]
}

// observeFsyncs measures writes to an unnamed file in dir. The kernel removes the file when the
// process exits.
func observeFsyncs(dir string) Fsyncs {
	fd, err := unix.Open(dir, unix.O_TMPFILE|unix.O_WRONLY|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return Fsyncs{Err: os.NewSyscallError("open", err)}
	}
	block := make([]byte, fsyncSize)
	return measureFsyncs(func() error {
		_, err := unix.Write(fd, block)
		if err = errors.Join(err, unix.Fdatasync(fd)); err != nil {
			return fmt.Errorf("write to %s: %w", dir, err)
		}
		return nil
	}, func() { _ = unix.Close(fd) }, fsyncLimit+fsyncStall)
}

// measureFsyncs calls sync repeatedly, and finally end. It returns errStalled at the limit. A call
// that hangs cannot be canceled: its goroutine stays.
func measureFsyncs(sync func() error, end func(), limit time.Duration) Fsyncs {
	done := make(chan Fsyncs, 1)
	go func() {
		defer end()
		var s Fsyncs
		for start := time.Now(); len(s.Durations) < fsyncTries && time.Since(start) < fsyncLimit; {
			at := time.Now()
			if err := sync(); err != nil {
				done <- Fsyncs{Err: err}
				return
			}
			s.Durations = append(s.Durations, time.Since(at))
		}
		done <- s
	}()
	select {
	case s := <-done:
		return s
	case <-time.After(limit):
		return Fsyncs{Err: errStalled}
	}
}

// datastoreDir returns the directory of the datastore, which may be on its own disk, or the data
// directory on machines without one.
func datastoreDir(cfg config.Config, role Role) string {
	switch kind := datastore.Kind(cfg); {
	case role == Server && kind == config.DatastoreSQLite:
		return cfg.Paths().SQLite
	case role == Server && kind == config.DatastoreEtcd:
		return cfg.Paths().Etcd
	}
	return cfg.DataDir
}

func checkFsyncs(dir string, s Fsyncs) []Finding {
	const check = "disk speed"
	if errors.Is(s.Err, unix.EOPNOTSUPP) || errors.Is(s.Err, unix.EISDIR) {
		return nil // the file system does not support unnamed files
	}
	if errors.Is(s.Err, errStalled) {
		// It may be a short interruption: other checks report a datastore that does not respond.
		return []Finding{warning(check, fmt.Sprintf("the disk of %s hangs: a write did not finish within %s", dir, fsyncStall), "check dmesg and the storage").WithCode(health.DiskFailing)}
	}
	if s.Err != nil {
		return []Finding{warning(check, fmt.Sprintf("cannot measure the speed of the disk of %s: %v", dir, s.Err), "check dmesg")}
	}
	// The 99th percentile of so few writes would be a single one.
	slow, median := s.quantile(0.95), s.quantile(0.5)
	text := fmt.Sprintf("fsync latency on the disk of %s: median %s, p95 %s",
		dir, median.Round(10*time.Microsecond), slow.Round(10*time.Microsecond))
	if slow > maxFsync {
		return []Finding{warning(check, fmt.Sprintf("%s; the datastore needs at most %s", text, maxFsync), "use an SSD, or see whether other programs keep the disk busy: vmstat 1 5")}
	}
	return []Finding{good(check, text)}
}

package etcd

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"

	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/datastore/room"
)

// noSnapshots is a number of entries between two snapshots that is never reached.
const noSnapshots = math.MaxInt64

// files keeps room in the database of a member. etcd itself allocates the current and the next segment of its log.
type files struct {
	dir           string
	server        *etcdserver.EtcdServer
	snapshotCount uint64 // as configured
}

// Reserve implements room.Files.
func (f files) Reserve(d room.Disk) (left int64) {
	f.postponeSnapshots(d.Full)
	if d.InPlace {
		db := f.server.Backend()
		size := db.Size()
		inUse := db.SizeInUse()
		allocated := room.AllocateFile(datadir.ToBackendFileName(f.dir), size, size+d.Room)
		// A large value needs adjacent pages, so free pages count only as far as small changes need them.
		reusable := min(size-inUse, d.Room/8)
		left = min(allocated-size+reusable, reserveLog(f.dir))
	}
	if len(f.server.Cluster().Members()) > 1 {
		return math.MaxInt64 // the writes of the other members arrive anyway, and these members continue without this one
	}
	return left
}

// postponeSnapshots keeps etcd from writing a raft snapshot while the disk is full. A snapshot is a new file, and etcd
// panics if it cannot create it. Without snapshots, it only keeps more of its log.
//
// Upstream (etcd 3.7): the server reads this field before each decision, and has no method to change it.
// Remove when a failed snapshot is retried. TestMemberWorksOnFullDisk fails if the field loses its effect.
func (f files) postponeSnapshots(isFull bool) {
	count := f.snapshotCount
	if isFull {
		count = noSnapshots
	}
	if field := &f.server.Cfg.SnapshotCount; atomic.LoadUint64(field) != count {
		atomic.StoreUint64(field, count)
	}
}

// reserveLog allocates the rest of the current segment, and returns the bytes that the log can take without free space.
func reserveLog(dir string) (left int64) {
	tail, err := openTail(dir)
	if err != nil {
		return 0
	}
	defer tail.Close()
	written := endOfData(tail)
	allocated := room.Allocate(tail, written, wal.SegmentSizeBytes)
	left = allocated - written
	if next, err := os.Open(nextSegment(dir)); err == nil {
		defer next.Close()
		if min(allocated, room.Allocated(next)) >= wal.SegmentSizeBytes { // etcd goes on only from a full segment to a complete one
			left += wal.SegmentSizeBytes
		}
	}
	return left
}

// openTail opens the segment to which etcd appends.
func openTail(dir string) (*os.File, error) {
	segments := inLog(dir, ".wal")
	if len(segments) == 0 {
		return nil, os.ErrNotExist
	}
	return os.OpenFile(segments[len(segments)-1], os.O_WRONLY, 0)
}

// nextSegment returns the path of the file that etcd has prepared as its next segment, or "".
func nextSegment(dir string) string {
	if prepared := inLog(dir, ".tmp"); len(prepared) > 0 {
		return prepared[0]
	}
	return ""
}

// inLog returns the sorted paths of the log's files with an extension.
func inLog(dir, extension string) (paths []string) {
	entries, _ := os.ReadDir(datadir.ToWALDir(dir)) // etcd reports a log that cannot be read
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) == extension {
			paths = append(paths, filepath.Join(datadir.ToWALDir(dir), entry.Name()))
		}
	}
	return paths
}

// endOfData returns an offset from which a segment contains only zeros. In doubt, that is its end.
func endOfData(f *os.File) (end int64) {
	for {
		start, err := unix.Seek(int(f.Fd()), end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return end
		}
		if err == nil {
			end, err = unix.Seek(int(f.Fd()), start, unix.SEEK_HOLE)
		}
		if err != nil {
			return wal.SegmentSizeBytes
		}
	}
}

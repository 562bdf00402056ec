package etcd

import (
	"os"
	"path/filepath"

	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"

	"github.com/kelp-project/kelp/pkg/datastore/room"
)

// Upstream (etcd 3.7): a stop deletes the next segment of the log. A start prepares it as 0.tmp, and uses that file if it
// exists. A start also frees the unused part of the current segment, and fails unless it gets all of that back.
// Remove this file when etcd keeps these blocks. TestMemberWorksOnFullDisk fails if the names change.

// firstPrepared returns the path at which a starting member prepares its next segment.
func firstPrepared(dir string) string { return filepath.Join(datadir.ToWALDir(dir), "0.tmp") }

// keptSegment returns the path of the second link to the next segment, which exists only during a stop.
func keptSegment(dir string) string { return filepath.Join(dir, "next-segment") }

// keepingNextSegment calls stop, and keeps the next segment for the next start. That start works without it, if the disk has room.
func keepingNextSegment(dir string, stop func()) {
	kept := keptSegment(dir)
	isLinked := os.Link(nextSegment(dir), kept) == nil
	stop()
	// A file with another link has become part of the log meanwhile.
	var stat unix.Stat_t
	if isLinked && unix.Stat(kept, &stat) == nil && stat.Nlink == 1 {
		_ = os.Rename(kept, firstPrepared(dir))
	}
	_ = os.Remove(kept)
}

// prepareRoom lets a member start with the blocks that its files have, and puts the guard in front of its writes.
func prepareRoom(cfg *embed.Config, in Inputs) {
	cfg.GRPCAdditionalServerOptions = append(cfg.GRPCAdditionalServerOptions, grpc.ChainUnaryInterceptor(in.Room.Intercept))
	dir := in.Dir
	_ = os.Remove(keptSegment(dir)) // left by a crash during a stop
	if next := nextSegment(dir); next != "" {
		_ = os.Rename(next, firstPrepared(dir))
	}
	d, err := room.Measure(dir)
	if err != nil || !d.Full {
		return
	}
	cfg.SnapshotCount = noSnapshots
	if d.InPlace {
		halveTail(dir)
	}
}

// halveTail moves the end of the current segment to the middle of its unused blocks. etcd then frees all of them, and
// needs only half of them back. So it starts although another writer takes some blocks in between.
func halveTail(dir string) {
	tail, err := openTail(dir)
	if err != nil {
		return
	}
	defer tail.Close()
	// etcd holds this lock while it writes to the segment.
	if unix.FcntlFlock(tail.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}) != nil {
		return
	}
	_ = unix.Fadvise(int(tail.Fd()), 0, 0, unix.FADV_DONTNEED) // zeros in the page cache count as data
	written := endOfData(tail)
	end := written + (room.Allocated(tail)-written)/2/4096*4096
	info, err := tail.Stat()
	if err != nil || end <= written || end >= info.Size() {
		return
	}
	if tail.Truncate(end) == nil {
		room.Allocate(tail, written, wal.SegmentSizeBytes)
	}
}

package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// sync returns the snapshot that counts. If the primary says that it equals the volume, it is current, and
// gets the stamp of the volume.
func (r *replica) sync(ctx context.Context, unchanged volumedir.Mark, stamp descent.Stamp) (volumedir.Mark, error) {
	asked := time.Now()
	_, done := r.takeTurn(ctx)
	defer done()
	counts := r.state().Copy
	if r.checkReceived(counts.Name) != nil {
		return volumedir.Mark{}, nil
	}
	if unchanged.Name != counts.Name {
		return counts, nil
	}
	err := r.update(func(s *saved) bool {
		isNews := !s.Idle || !slices.Equal(s.Stamp, stamp)
		s.Idle = true
		s.Current = asked
		s.Stamp = stamp
		return isNews
	})
	return counts, err
}

// checkReceived returns an error unless a name is that of a complete snapshot. A stream can also leave a
// link to another volume there.
func (r *replica) checkReceived(name string) error {
	found, err := btrfs.Inspect(filepath.Join(r.inbox(), name))
	if err != nil || !found.Received || found.HasNested {
		return fmt.Errorf("%w: it has not created snapshot %s", btrfs.ErrRejected, name)
	}
	return nil
}

// stream is a snapshot on its way.
type stream struct {
	io.Reader
	mark     volumedir.Mark
	stamp    descent.Stamp
	replaces string // the name of a copy from which it descends, or ""
	taken    time.Time
	abort    func() // ends a Read
}

// receive makes the snapshot of a stream count. Until then, the previous one does.
func (r *replica) receive(ctx context.Context, in stream) error {
	ctx, done := r.takeTurn(ctx)
	defer done()
	if !volumedir.ValidID(in.mark.Name) || in.mark.Name == r.state().Snapshot {
		return fmt.Errorf("%w: invalid name %q", btrfs.ErrRejected, in.mark.Name)
	}
	err := r.update(func(s *saved) bool {
		wasIdle := s.Idle
		s.Idle = false
		return wasIdle
	})
	if err != nil {
		return err
	}
	if err := r.dropOthers(ctx); err != nil { // after a crash
		return err
	}
	if err := r.write(ctx, in); err != nil {
		undropped := r.dropOthers(ctx)
		btrfs.Reclaim(ctx, r.inbox())
		return errors.Join(err, undropped)
	}
	if counts := r.state().Snapshot; counts != "" && in.replaces != counts {
		if err := r.putDiverged(ctx); err != nil {
			return err
		}
	}
	err = r.update(func(s *saved) bool {
		s.count(in.mark, in.taken)
		s.Stamp = in.stamp
		return true
	})
	if err != nil {
		return err // the file can name either snapshot
	}
	return r.dropOthers(ctx)
}

// write puts the snapshot of a stream on the disk.
func (r *replica) write(ctx context.Context, in stream) error {
	aborted := make(chan struct{})
	keep := context.AfterFunc(ctx, func() {
		in.abort()
		close(aborted)
	})
	err := btrfs.Receive(ctx, r.inbox(), in)
	if !keep() {
		<-aborted // it must not outlive the request
	}
	if err != nil {
		return err
	}
	if err := r.checkReceived(in.mark.Name); err != nil {
		return err
	}
	return atomicfile.SyncFileSystem(r.inbox())
}

// dropOthers deletes all but the snapshot that the file names. After a failed write, that can be another
// one than in memory.
func (r *replica) dropOthers(ctx context.Context) error {
	var onDisk saved
	if _, err := atomicfile.ReadJSON(r.file, &onDisk); err != nil {
		return err
	}
	if onDisk.Snapshot != r.state().Snapshot {
		return r.update(func(*saved) bool { return true })
	}
	_, err := r.store.storage.DropSnapshots(context.WithoutCancel(ctx), volumedir.Receiving, r.id, onDisk.Snapshot)
	return err
}

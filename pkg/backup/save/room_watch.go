package save

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes"
)

const (
	// roomInterval is how often a server with old backups of volumes measures their disk.
	roomInterval = time.Minute
	// excessPatience is how long backups may exceed half of the free space, because a large file can be temporary.
	excessPatience = 10 * time.Minute
	// roomPause follows an attempt that has not ended the shortage.
	roomPause = time.Hour
)

// shortage decides when the backups must give way to other data on their disk.
type shortage struct {
	// busy is locked while room is being made, and guards the other fields.
	busy sync.Mutex

	since, tried time.Time
	wasUrgent    bool
}

// isDue reports whether room must be made now, and records that attempt.
func (s *shortage) isDue(room store.Room, now time.Time) bool {
	if room.Left() >= 0 {
		s.since, s.tried = time.Time{}, time.Time{}
		s.wasUrgent = false
		return false
	}
	if s.since.IsZero() {
		s.since = now
	}
	isUrgent := room.BeforeReserve() < 0
	if !isUrgent && now.Sub(s.since) < excessPatience {
		return false
	}
	hasWorsened := isUrgent && !s.wasUrgent
	if !hasWorsened && now.Sub(s.tried) < roomPause {
		return false
	}
	s.tried, s.wasUrgent = now, isUrgent
	return true
}

// watchRoom deletes the oldest backups when other data grows into their space, until ctx ends.
func (s *Scheduler) watchRoom(ctx context.Context) error {
	loop := poll.Loop{Every: roomInterval, Warning: "failed to make room in snapshot directory"}
	return loop.Run(ctx, func(ctx context.Context) error {
		_, err := s.makeRoom(ctx)
		return err
	})
}

// GiveWay deletes the oldest backups now if they lack room. It returns false if that has to wait.
func (s *Scheduler) GiveWay(ctx context.Context) (isDone bool) {
	isDone, err := s.makeRoom(ctx)
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to make room in snapshot directory")
	}
	return isDone
}

func (s *Scheduler) makeRoom(ctx context.Context) (isDone bool, _ error) {
	if !s.short.busy.TryLock() {
		return false, nil
	}
	defer s.short.busy.Unlock()
	if !s.hasBackups.Load() {
		return true, nil
	}
	from, _ := s.locate()
	if err := from.CheckDir(); err != nil { // Sync reports it
		return true, nil
	}
	room, err := from.Room(ctx)
	if err != nil || !s.short.isDue(room, s.now()) {
		return true, err
	}
	documents := from.Datastore.State()
	defer documents.Close()
	client := volumes.NewClient(documents)
	isBusy, err := client.UsesTemporarySpace(ctx)
	if err != nil || isBusy || !room.MayDelete() {
		s.short.tried = time.Time{}
		return false, err
	}
	at, err := from.Location()
	if err != nil {
		return true, err
	}
	defer s.wakeSync.Send()
	return true, Fit(ctx, from.Owner, client, &volumes.BackupRequest{To: at}, nil, nil)
}

// hasOldBackups reports whether several scheduled snapshots in a list have volumes.
func hasOldBackups(list []store.Entry) bool {
	list = slices.DeleteFunc(slices.Clone(list), func(e store.Entry) bool {
		return e.Reason != store.Scheduled || e.Volumes == nil || e.Volumes.Count == 0
	})
	return len(list) > 1
}

package save

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/containerd/log"
	"github.com/robfig/cron/v3"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// Run saves snapshots as scheduled until ctx ends. If one was due while kelp was not running, it is
// saved after the start.
func (s *Scheduler) Run(ctx context.Context) error {
	c, err := s.connect()
	if err != nil {
		return err
	}
	var spec string
	var due time.Time
	var retry retries
	defer s.endSchedule(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() { s.watchSchedule(ctx) })
	watching.Go(func() { s.followRotations(ctx, c) })
	return poll.Loop{Every: checkInterval, Changed: s.wakeRun}.Run(ctx, func(ctx context.Context) error {
		settings := s.Settings()
		schedule, err := cron.ParseStandard(settings.Schedule)
		switch {
		case err != nil:
			return poll.Permanent(fmt.Errorf("parse snapshots.schedule: %w", err))
		case spec == "": // a snapshot must not slow down the start
			spec = settings.Schedule
			s.readTurns(ctx, c)
			due = s.firstDue(schedule)
			return nil
		case spec != settings.Schedule:
			spec = settings.Schedule
			due = s.firstDue(schedule)
		}
		if s.currentTurns().incomplete() != nil { // a person may have saved a complete snapshot on another server
			s.readTurns(ctx, c)
		}
		// If the clock was set back, the next snapshot must not wait for the old time.
		next := s.withJitter(schedule.Next(s.now()))
		if due.After(next.Add(time.Duration(settings.Jitter))) {
			due = next
		}
		if s.now().Before(due) {
			return nil
		}
		err = s.saveScheduled(ctx, c)
		due = s.withJitter(schedule.Next(s.now()))
		again := s.dateAfter(retry.after(err))
		if err != nil && again.Before(due) {
			due = again
		}
		return nil
	})
}

// firstDue returns when the first snapshot after a start or by a new schedule is due: soon if one was missed.
func (s *Scheduler) firstDue(schedule cron.Schedule) time.Time {
	now, last, incomplete := s.now(), time.Time{}, false
	list, _ := s.source().Dir.List() // saving a snapshot reports the error
	for _, e := range list {
		if e.Reason == store.Scheduled && e.Created.Before(now) {
			last, incomplete = e.Created, e.NeedsRetry()
		}
	}
	if t := s.currentTurns(); lastOf(t.last).After(last) {
		last, incomplete = lastOf(t.last), t.incomplete() != nil
	}
	if !last.IsZero() && schedule.Next(last).Before(now) {
		return s.withJitter(now)
	}
	again := s.dateAfter(retryInterval)
	if incomplete && again.Before(schedule.Next(now)) {
		return again // the nodes may be starting, too
	}
	return s.withJitter(schedule.Next(now))
}

// dateAfter returns the end of a pause. It has no monotonic reading, which would ignore that the clock jumps
// past the next scheduled time, or that the machine sleeps.
func (s *Scheduler) dateAfter(pause time.Duration) time.Time { return s.now().Round(0).Add(pause) }

// withJitter adds a random delay of up to the configured jitter.
func (s *Scheduler) withJitter(at time.Time) time.Time {
	return at.Add(rand.N(max(time.Duration(s.source().Snapshots.Jitter), 1)))
}

// saveScheduled saves a snapshot, and reports the result in the log and as an event.
func (s *Scheduler) saveScheduled(ctx context.Context, c *apiClient) error {
	return s.saveScheduledOf(ctx, c, s.source())
}

func (s *Scheduler) saveScheduledOf(ctx context.Context, c *apiClient, from Source) error {
	started := s.now()
	r := Request{Name: from.Snapshots.Name, Reason: store.Scheduled, Volumes: scheduledVolumes(ctx, from, c.kube), volumesTimeout: saveTimeout}
	// A volume that takes days must not stop the snapshots of the datastore.
	if schedule, err := cron.ParseStandard(from.Snapshots.Schedule); err == nil {
		r.volumesTimeout = max(saveTimeout, schedule.Next(started).Sub(started))
	}
	e, passed, err := s.saveInTurn(ctx, c, from, r)
	if ctx.Err() != nil {
		return nil
	}
	s.count(e, s.now().Sub(started), err)
	if passed != nil && err == nil {
		s.reportPassed(ctx, c, passed)
	}
	s.wakeSync.Send()
	if err != nil {
		log.G(ctx).WithError(err).WithField("retry", retryInterval).Error("scheduled snapshot failed")
		c.recordEvent(ctx, true, "SnapshotFailed", "scheduled snapshot failed: "+err.Error())
		return err
	}
	log.G(ctx).WithField("path", e.Location).WithField("node", e.Node).WithField("revision", e.Revision).WithField("size", e.Size).
		WithField("duration", s.now().Sub(started).Round(time.Millisecond).String()).Info("saved snapshot")
	if len(e.Missing) > 0 {
		log.G(ctx).WithField("path", e.Location).WithField("count", len(e.Missing)).WithField("reason", e.Missing[0]).Warn("snapshot is incomplete")
		c.recordEvent(ctx, true, "SnapshotIncomplete", errIncomplete(e).Error())
	}
	if e.NeedsRetry() {
		return errLacksVolumes
	}
	c.recordEvent(ctx, false, "SnapshotSaved", fmt.Sprintf("saved snapshot %s at revision %d", e.Name, e.Revision))
	return nil
}

// reportPassed reports servers that have failed to save the snapshot in their turn. Each of them is asked first for the
// next snapshot, so the problem lasts as long as its cause.
func (s *Scheduler) reportPassed(ctx context.Context, c *apiClient, passed error) {
	log.G(ctx).WithError(passed).Error("scheduled snapshot failed")
	c.recordEvent(ctx, true, "SnapshotFailed", "scheduled snapshot failed: "+passed.Error())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saveErr = passed
}

var errLacksVolumes = errors.New("the snapshot lacks volumes")

// retries counts the incomplete snapshots since the last complete one.
type retries int

// after returns the pause after a result. It doubles with each incomplete snapshot, because a node can be
// down for days, and each attempt copies the other volumes and runs their hooks.
func (r *retries) after(err error) time.Duration {
	const maxDoublings = 7 // about ten hours
	if err == nil {
		*r = 0
	}
	if !errors.Is(err, errLacksVolumes) {
		return retryInterval
	}
	*r++
	return retryInterval << min(*r-1, maxDoublings)
}

// rotations notices new keys. A recovery from an older snapshot would bring back the old token.
type rotations struct{ version string }

// happened reports whether a server with a bucket or the directory of the cluster has another token or other CAs
// than at the last call.
func (r *rotations) happened(owner store.Owner) bool {
	if !owner.S3.Enabled() && owner.Snapshots.Shared(owner.S3) == "" {
		return false
	}
	before := r.version
	version, _ := backup.KeysVersion(owner.Paths) // saving a snapshot reports the error
	r.version = cmp.Or(version, before)
	return before != "" && before != r.version
}

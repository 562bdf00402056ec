package save

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/containerd/log"
	"github.com/robfig/cron/v3"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

const (
	// checkInterval is how often the directory and the schedule are checked.
	checkInterval = 15 * time.Second
	// retryInterval is the time between a failed scheduled snapshot and the next attempt.
	retryInterval = 5 * time.Minute
	// saveTimeout is the limit for a snapshot of 8 GB on a slow disk.
	saveTimeout = time.Hour
)

// Scheduler saves scheduled snapshots, deletes old ones and uploads them.
type Scheduler struct {
	current    *latest.Value[Source]
	kubeconfig string
	dir        store.Dir
	now        func() time.Time
	save       func(context.Context, Source, Request) (store.Entry, error)
	// These announce new settings.
	wakeSync, wakeRun wakeup.Signal

	mu      sync.Mutex
	saveErr error       // of the last scheduled snapshot
	newest  store.Entry // the newest valid snapshot of this server
	api     *apiClient
	counts  Counts

	uploadErr error // of the last upload
}

// NewScheduler returns a Scheduler. The kubeconfig is that of kelp itself.
func NewScheduler(cfg config.Config, kubeconfig, configFile string) *Scheduler {
	from := SourceOf(cfg)
	from.ConfigFile = configFile
	return &Scheduler{current: latest.Of(from), kubeconfig: kubeconfig, dir: from.Dir, now: time.Now, save: Live, wakeSync: wakeup.New(), wakeRun: wakeup.New()}
}

// Apply changes the configuration, except for the directory.
func (s *Scheduler) Apply(_ context.Context, cfg config.Config) error {
	from := SourceOf(cfg)
	from.Dir, from.ConfigFile = s.dir, s.source().ConfigFile
	s.current.Set(from)
	s.wakeSync.Send()
	s.wakeRun.Send()
	return nil
}

// source returns this server with its current settings.
func (s *Scheduler) source() Source {
	from, _, _ := s.current.Peek()
	return from
}

// Sync deletes old snapshots, and updates the Snapshot objects in the API and the metrics, until
// ctx ends.
func (s *Scheduler) Sync(ctx context.Context) error {
	c, err := s.connect()
	if err != nil {
		return err
	}
	var backups forgetter
	var synced, compared string
	return poll.Loop{Every: checkInterval, Changed: s.wakeSync}.Run(ctx, func(ctx context.Context) error {
		deleted, err := s.dir.Prune(s.source().Owner, s.now())
		if err != nil {
			return err
		}
		for _, e := range deleted {
			log.G(ctx).WithField("path", e.Location).Debug("deleted old snapshot")
		}
		list, err := s.dir.List()
		if err != nil {
			return err
		}
		s.setNewest(list)
		text, _ := json.Marshal(list) // the entries were decoded from JSON
		now := string(text)
		if now != synced {
			err = c.sync(ctx, list)
		}
		if err == nil {
			synced = now
		}
		backups.run(ctx, s.source(), list, now != compared, s.now())
		compared = now
		return err
	})
}

func (s *Scheduler) connect() (*apiClient, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.api != nil {
		return s.api, nil
	}
	all, err := kubeclient.Connect(s.kubeconfig, manager)
	if err != nil {
		return nil, err
	}
	s.api = &apiClient{dynamic: all.Dynamic, kube: all.Kube, node: s.source().Node}
	return s.api, nil
}

// setNewest stores the newest valid snapshot of the list.
func (s *Scheduler) setNewest(list []store.Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.newest, s.counts.Valid = store.Entry{}, 0
	for _, e := range list {
		if e.Problem == "" {
			s.newest = e
			s.counts.Valid++
		}
	}
}

// Summary returns the name and age of the newest valid snapshot of this server.
func (s *Scheduler) Summary() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest.Name == "" {
		return "none on this server"
	}
	text := fmt.Sprintf("newest %s, %s old", s.newest.Name, s.now().Sub(s.newest.Created).Round(time.Second))
	if len(s.newest.Missing) > 0 {
		text += ", lacks " + s.newest.Lacks()
	}
	return text
}

// Ready returns the error of the last scheduled snapshot.
func (s *Scheduler) Ready(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return health.SnapshotFailed.Wrap(s.saveErr)
}

// Run saves snapshots as scheduled until ctx ends. If one was due while kelp was not running, it is
// saved after the start.
func (s *Scheduler) Run(ctx context.Context) error {
	c, err := s.connect()
	if err != nil {
		return err
	}
	var spec string
	var due time.Time
	return poll.Loop{Every: checkInterval, Changed: s.wakeRun}.Run(ctx, func(ctx context.Context) error {
		settings := s.Settings()
		schedule, err := cron.ParseStandard(settings.Schedule)
		switch {
		case err != nil:
			return poll.Permanent(fmt.Errorf("parse snapshots.schedule: %w", err))
		case spec == "": // a snapshot must not slow down the start
			spec, due = settings.Schedule, s.firstDue(schedule)
			return nil
		case spec != settings.Schedule:
			spec, due = settings.Schedule, s.withJitter(schedule.Next(s.now()))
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
		again := s.now().Add(retryInterval)
		if err != nil && again.Before(due) {
			due = again
		}
		return nil
	})
}

// firstDue returns when the first snapshot after a start is due: soon if one was missed.
func (s *Scheduler) firstDue(schedule cron.Schedule) time.Time {
	now, last := s.now(), time.Time{}
	list, _ := s.dir.List() // saving a snapshot reports the error
	for _, e := range list {
		if e.Reason == store.Scheduled && e.Created.Before(now) {
			last = e.Created
		}
	}
	if !last.IsZero() && schedule.Next(last).Before(now) {
		return s.withJitter(now)
	}
	return s.withJitter(schedule.Next(now))
}

// withJitter adds a random delay of up to the configured jitter.
func (s *Scheduler) withJitter(at time.Time) time.Time {
	return at.Add(rand.N(max(time.Duration(s.source().Snapshots.Jitter), 1)))
}

// saveScheduled saves a snapshot, and reports the result in the log and as an event.
func (s *Scheduler) saveScheduled(ctx context.Context, c *apiClient) error {
	started, from := s.now(), s.source()
	r := Request{Name: from.Snapshots.Name, Reason: store.Scheduled, Volumes: from.Snapshots.Volumes, volumesTimeout: saveTimeout}
	// A volume that takes days must not stop the snapshots of the datastore.
	if schedule, err := cron.ParseStandard(from.Snapshots.Schedule); err == nil {
		r.volumesTimeout = max(saveTimeout, schedule.Next(started).Sub(started))
	}
	e, err := s.save(ctx, from, r)
	if ctx.Err() != nil {
		return nil
	}
	s.count(s.now().Sub(started), err)
	if err != nil {
		log.G(ctx).WithError(err).WithField("retry", retryInterval).Error("scheduled snapshot failed")
		c.recordEvent(ctx, true, "SnapshotFailed", "scheduled snapshot failed: "+err.Error())
		return err
	}
	log.G(ctx).WithField("path", e.Location).WithField("revision", e.Revision).WithField("size", e.Size).
		WithField("duration", s.now().Sub(started).Round(time.Millisecond).String()).Info("saved snapshot")
	c.recordEvent(ctx, false, "SnapshotSaved", fmt.Sprintf("saved snapshot %s at revision %d", e.Name, e.Revision))
	if len(e.Missing) > 0 {
		log.G(ctx).WithField("path", e.Location).WithField("count", len(e.Missing)).WithField("reason", e.Missing[0]).Warn("snapshot is incomplete")
		c.recordEvent(ctx, true, "SnapshotIncomplete", fmt.Sprintf("snapshot %s lacks %s", e.Name, e.Lacks()))
	}
	return nil
}

// Settings returns the current settings of snapshots.
func (s *Scheduler) Settings() config.Snapshots { return s.source().Snapshots }

// Counts are statistics of this server's snapshots since the start of kelp.
type Counts struct {
	Valid  int // existing valid snapshots
	Saved  int // scheduled snapshots
	Failed int // scheduled snapshots that failed
	// Duration is how long the last scheduled snapshot took, 0 if there was none.
	Duration time.Duration
	Newest   time.Time // creation time of the newest valid snapshot, zero if there is none
	Size     int64     // of the newest valid snapshot, in bytes
	// Failing is whether the last scheduled snapshot failed.
	Failing bool
}

// Counts returns the statistics. It is safe for concurrent use.
func (s *Scheduler) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.counts
	c.Newest, c.Size, c.Failing = s.newest.Created, s.newest.Size, s.saveErr != nil
	return c
}

func (s *Scheduler) count(duration time.Duration, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saveErr = err
	if err != nil {
		s.counts.Failed++
		return
	}
	s.counts.Saved++
	s.counts.Duration = duration
}

package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/containerd/log"
	"github.com/robfig/cron/v3"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/latest"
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
	current    *latest.Value[config.Config]
	kubeconfig string
	configFile string
	dir        Dir
	now        func() time.Time
	save       func(context.Context, config.Config, Request) (Entry, error)

	mu      sync.Mutex
	saveErr error // of the last scheduled snapshot
	newest  Entry // the newest valid snapshot of this server
	api     *apiClient
	counts  Counts

	uploadErr error // of the last upload
}

// NewScheduler returns a Scheduler. The kubeconfig is that of kelp itself.
func NewScheduler(cfg config.Config, kubeconfig, configFile string) *Scheduler {
	return &Scheduler{current: latest.Of(cfg), kubeconfig: kubeconfig, configFile: configFile, dir: Dir(cfg.SnapshotDir()), now: time.Now, save: Save}
}

// Apply changes the configuration, except for the directory.
func (s *Scheduler) Apply(_ context.Context, cfg config.Config) error {
	s.current.Set(cfg)
	return nil
}

// cfg returns the current configuration.
func (s *Scheduler) cfg() config.Config {
	cfg, _, _ := s.current.Peek()
	return cfg
}

// Sync deletes old snapshots, and updates the Snapshot objects in the API and the metrics, until
// ctx ends.
func (s *Scheduler) Sync(ctx context.Context) error {
	c, err := s.connect()
	if err != nil {
		return err
	}
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	var backups forgetter
	for last, compared := "", ""; ; {
		_, _, changed := s.current.Peek()
		list, err := s.prune(ctx)
		if err == nil {
			s.setNewest(list)
			now := fingerprint(list)
			if now != last {
				if err = c.sync(ctx, list); err == nil {
					last = now
				}
			}
			backups.run(ctx, s.cfg(), list, now != compared, s.now())
			compared = now
		}
		if err != nil && ctx.Err() == nil {
			log.G(ctx).WithError(err).Debug("failed to update snapshot objects")
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-changed:
		}
	}
}

// fingerprint returns a text that changes with the list. It is never empty.
func fingerprint(list []Entry) string {
	text, _ := json.Marshal(list) // the entries were decoded from JSON
	return "=" + string(text)
}

// prune deletes the snapshots that exceed the retention, and returns the others.
func (s *Scheduler) prune(ctx context.Context) ([]Entry, error) {
	deleted, err := s.dir.Prune(s.cfg(), s.now())
	if err != nil {
		return nil, err
	}
	for _, e := range deleted {
		log.G(ctx).WithField("path", e.Location).Debug("deleted old snapshot")
	}
	return s.dir.List()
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
	s.api = &apiClient{dynamic: all.Dynamic, kube: all.Kube, node: s.cfg().Node.Name}
	return s.api, nil
}

// setNewest stores the newest valid snapshot of the list.
func (s *Scheduler) setNewest(list []Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.newest, s.counts.Valid = Entry{}, 0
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
		text += ", lacks " + s.newest.lacks()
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
	spec := s.cfg().Snapshots.Schedule
	schedule, err := cron.ParseStandard(spec)
	if err != nil {
		return fmt.Errorf("parse snapshots.schedule: %w", err)
	}
	due := s.firstDue(schedule)
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	for {
		cfg, _, changed := s.current.Peek()
		if now := cfg.Snapshots.Schedule; now != spec {
			if schedule, err = cron.ParseStandard(now); err != nil {
				return fmt.Errorf("parse snapshots.schedule: %w", err)
			}
			spec, due = now, s.withJitter(schedule.Next(s.now()))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
			continue
		case <-tick.C:
		}
		// If the clock was set back, the next snapshot must not wait for the old time.
		if latest := s.withJitter(schedule.Next(s.now())); due.After(latest.Add(time.Duration(cfg.Snapshots.Jitter))) {
			due = latest
		}
		if s.now().Before(due) {
			continue
		}
		err := s.saveScheduled(ctx, c)
		if ctx.Err() != nil {
			return nil
		}
		due = s.withJitter(schedule.Next(s.now()))
		if again := s.now().Add(retryInterval); err != nil && again.Before(due) {
			due = again
		}
	}
}

// firstDue returns when the first snapshot after a start is due: soon if one was missed.
func (s *Scheduler) firstDue(schedule cron.Schedule) time.Time {
	now, last := s.now(), time.Time{}
	list, err := s.dir.List()
	if err != nil {
		list = nil // saving a snapshot reports the error
	}
	for _, e := range list {
		if e.Reason == Scheduled && e.Created.Before(now) {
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
	return at.Add(rand.N(max(time.Duration(s.cfg().Snapshots.Jitter), 1)))
}

// saveScheduled saves a snapshot, and reports the result in the log and as an event.
func (s *Scheduler) saveScheduled(ctx context.Context, c *apiClient) error {
	started, cfg := s.now(), s.cfg()
	r := Request{Name: cfg.Snapshots.Name, Reason: Scheduled, Dir: s.dir, ConfigFile: s.configFile, Volumes: cfg.Snapshots.Volumes, volumesTimeout: saveTimeout}
	// A volume that takes days must not stop the snapshots of the datastore.
	if schedule, err := cron.ParseStandard(cfg.Snapshots.Schedule); err == nil {
		r.volumesTimeout = max(saveTimeout, schedule.Next(started).Sub(started))
	}
	e, err := s.save(ctx, cfg, r)
	if ctx.Err() == nil {
		s.count(s.now().Sub(started), err)
	}
	switch {
	case ctx.Err() != nil:
		return nil
	case err != nil:
		log.G(ctx).WithError(err).WithField("retry", retryInterval).Error("scheduled snapshot failed")
		c.recordEvent(ctx, true, "SnapshotFailed", "scheduled snapshot failed: "+err.Error())
		return err
	}
	log.G(ctx).WithField("path", e.Location).WithField("revision", e.Revision).WithField("size", e.Size).
		WithField("duration", s.now().Sub(started).Round(time.Millisecond).String()).Info("saved snapshot")
	c.recordEvent(ctx, false, "SnapshotSaved", fmt.Sprintf("saved snapshot %s at revision %d", e.Name, e.Revision))
	if len(e.Missing) > 0 {
		log.G(ctx).WithField("path", e.Location).WithField("count", len(e.Missing)).WithField("reason", e.Missing[0]).Warn("snapshot is incomplete")
		c.recordEvent(ctx, true, "SnapshotIncomplete", fmt.Sprintf("snapshot %s lacks %s", e.Name, e.lacks()))
	}
	return nil
}

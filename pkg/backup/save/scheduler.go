package save

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"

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
	now        func() time.Time
	save       func(context.Context, Source, Request) (store.Entry, error)
	peers      func(context.Context, Source) ([]server, error)
	orders     *orders
	refused    refusals
	hasBackups atomic.Bool // several scheduled snapshots in the directory have volumes
	short      shortage
	// These announce new settings.
	wakeSync, wakeRun wakeup.Signal
	// unmounted is set if Sync has last found the directory of the cluster missing.
	unmounted atomic.Bool

	mu      sync.Mutex
	saveErr error // of the last scheduled snapshot
	outcome outcome
	turns   turns // zero unless the servers take turns, and this one has the schedule
	api     *apiClient
	counts  Counts

	uploadErr  error  // of the last upload
	bucketErr  error  // that prevents the next one
	uploading  string // the scheduled snapshot that is counted after its upload
	scheduling bool   // this server saves the scheduled snapshots
}

// NewScheduler returns a Scheduler. The kubeconfig is that of kelp itself.
func NewScheduler(cfg config.Config, kubeconfig, configFile string) *Scheduler {
	from := configuredSource(cfg)
	from.ConfigFile = configFile
	return &Scheduler{
		current: latest.Of(from), kubeconfig: kubeconfig, now: time.Now, save: liveWhereMounted, peers: peersOf, orders: newOrders(),
		wakeSync: wakeup.New(), wakeRun: wakeup.New(),
	}
}

// Apply changes the configuration.
func (s *Scheduler) Apply(_ context.Context, cfg config.Config) error {
	from := configuredSource(cfg)
	from.ConfigFile = s.source().ConfigFile
	s.current.Set(from)
	s.wakeSync.Send()
	s.wakeRun.Send()
	return nil
}

// source returns this server with its current settings.
func (s *Scheduler) source() Source {
	from, _, _ := s.current.Peek()
	from.Owner = from.Assuming(!s.unmounted.Load())
	return from
}

// Sync saves the snapshots that other servers ask for, deletes old snapshots, and updates the Snapshot objects in the
// API and the metrics, until ctx ends.
func (s *Scheduler) Sync(ctx context.Context) error {
	c, err := s.connect()
	if err != nil {
		return err
	}
	var beside sync.WaitGroup
	defer beside.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	beside.Go(func() { s.orders.run(ctx, s.saveAndPublish) })
	beside.Go(func() { _ = s.watchRoom(ctx) })       // ends only with ctx
	beside.Go(func() { _ = s.watchStandIn(ctx, c) }) // the same
	var backups forgetter
	var synced, compared string
	return poll.Loop{Every: checkInterval, Changed: s.wakeSync}.Run(ctx, func(ctx context.Context) error {
		from, away := s.locate() // the directory must not change between the list and the decisions about it
		deleted, err := from.Dir.Prune(from.Owner, s.now())
		if err != nil {
			return err
		}
		for _, e := range deleted {
			log.G(ctx).WithField("path", e.Location).Debug("deleted old snapshot")
		}
		list, err := from.List()
		if err != nil {
			return err
		}
		s.checkDir(ctx, from, list, away)
		s.hasBackups.Store(hasOldBackups(list))
		text, _ := json.Marshal(list) // the entries were decoded from JSON
		now := string(text) + lastChange(ctx, from.Dir)
		if now != synced {
			err = c.sync(ctx, list)
		}
		if err == nil {
			synced = now
		}
		backups.run(ctx, from, list, now != compared, s.now())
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

// checkDir compares the directory with what the server knows about it, and reads a snapshot if it is time.
func (s *Scheduler) checkDir(ctx context.Context, from Source, list []store.Entry, away error) {
	o := s.observe(list)
	health.Report(ctx, health.SnapshotLost, cmp.Or(away, from.CheckDir(), o.damaged))
	err := from.AdoptDir()
	if slices.ContainsFunc(list, func(e store.Entry) bool { return e.Problem == "" && !e.Pinned }) {
		err = cmp.Or(err, from.MarkDir())
	}
	if err := cmp.Or(err, from.ReadOldest(list, s.now())); err != nil { // snapshots then fail, too
		log.G(ctx).WithError(err).Debug("failed to check snapshot directory")
	}
}

// Summary returns the name and age of the newest valid snapshot of this server.
func (s *Scheduler) Summary() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.outcome.newest.Name == "" {
		return "none on this server"
	}
	text := fmt.Sprintf("newest %s, %s old", s.outcome.newest.Name, s.now().Sub(s.outcome.newest.Created).Round(time.Second))
	if len(s.outcome.newest.Missing) > 0 {
		text += ", lacks " + s.outcome.newest.Lacks()
	}
	return text
}

// Ready returns the error of the last scheduled snapshot.
func (s *Scheduler) Ready(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return health.SnapshotFailed.Wrap(s.saveErr)
}

// Settings returns the current settings of snapshots.
func (s *Scheduler) Settings() config.Snapshots { return s.source().Snapshots }

package node

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// KeepSetting is the path of the setting that a Sweeper applies.
const KeepSetting = "volumes.keepDeleted"

const (
	// sweepInterval is well below the ten seconds between the kubelet's checks for eviction.
	sweepInterval = time.Second
	// relistInterval is the time between listings of a trash that has not changed.
	relistInterval = time.Minute
)

// Sweeper deletes what has expired in this node's trash, and the oldest entries when space is short.
type Sweeper struct {
	reclaimer
	keep atomic.Int64 // a time.Duration
	// Ask returns what a server says about entries. It is called directly before their deletion.
	Ask func(context.Context, volumedir.Question) (volumedir.Answer, error)
	// BackupsGiveWay deletes superseded scheduled backups if their disk is short. It returns false if it has to be called
	// again for that. It is nil on an agent.
	BackupsGiveWay func(context.Context) (isDone bool)

	machine Machine
	others  map[string]*Sweeper // by node path; only Run uses it

	pressure func() disk.Pressure // of the disk of the trash
	// patience is how long a shortage must last before an entry goes that is not superseded.
	patience time.Duration

	// The other fields are only used by Run.
	entries          []volumedir.Entry
	deleted          map[string]time.Time // when the age was zero, by ID; only the monotonic reading counts
	listed, modified time.Time
	recorded         time.Time              // the last call of recordAges that wrote
	refusals         map[string]refusal     // by ID
	sizes            map[string]disks.Share // by ID
	inquiry          inquiry                // of this pass
	nextRecall       time.Time
	shortSince       time.Time // zero unless the last pass has found the disk short
}

// NewSweeper returns a Sweeper that is not running yet.
func NewSweeper(cfg config.Config) *Sweeper {
	s := MachineOf(cfg).Sweeper(time.Duration(cfg.Volumes.KeepDeleted))
	s.patience = shortagePatience
	return s
}

// Sweeper returns a Sweeper of the machine that keeps entries for a time.
func (m Machine) Sweeper(keep time.Duration) *Sweeper {
	s := &Sweeper{reclaimer: m.reclaimer(), Ask: m.AskServers, refusals: map[string]refusal{}, sizes: map[string]disks.Share{}}
	s.machine = m
	s.others = map[string]*Sweeper{}
	s.pressure = func() disk.Pressure { return disk.PressureOn(m.Paths.RunDir, m.storage().Dir()) }
	s.keep.Store(int64(keep))
	return s
}

// Apply applies KeepSetting, also to what is in the trash already.
func (s *Sweeper) Apply(_ context.Context, cfg config.Config) error {
	s.keep.Store(int64(cfg.Volumes.KeepDeleted))
	return nil
}

// Keep returns the current value of KeepSetting.
func (s *Sweeper) Keep() time.Duration { return time.Duration(s.keep.Load()) }

// Run sweeps until ctx is done.
func (s *Sweeper) Run(ctx context.Context) error {
	loop := poll.Loop{Every: sweepInterval, Backoff: poll.Backoff{Min: 5 * sweepInterval}, Warning: "failed to empty trash of volumes, retrying"}
	return loop.Run(ctx, s.Sweep)
}

// Sweep makes one pass. It must not be called during Run.
func (s *Sweeper) Sweep(ctx context.Context) error {
	done, err := s.trash.Use()
	if err != nil {
		return nil // kelp volume setup is copying the trash
	}
	defer done()
	return errors.Join(s.sweep(ctx, time.Now()), s.sweepOthers(ctx))
}

func (s *Sweeper) sweep(ctx context.Context, now time.Time) error {
	failed := []error{s.list(ctx, now)}
	s.inquiry = inquiry{}
	s.recallFormerData(ctx, now)
	var due []volumedir.Entry
	for _, e := range s.entries {
		// The age of former data starts again with each answer, until a person has decided.
		if s.age(e, now) >= s.Keep() || s.refusals[e.ID].fate.IsFormerData() {
			due = append(due, e)
		}
	}
	gone := map[string]bool{}
	for i, e := range due {
		deleted, err := s.trash.Expire(ctx, e, s.fateOf(ctx, due[i:], now, false), false)
		gone[e.ID] = deleted
		switch {
		case err != nil:
			failed = append(failed, err)
		case deleted:
			log.G(ctx).WithField("name", e.Claim).WithField("path", s.trash.Path(e.ID)).
				Info("deleted expired volume from the trash")
		}
	}
	s.entries = slices.DeleteFunc(s.entries, func(e volumedir.Entry) bool { return gone[e.ID] })
	s.recordAges(ctx, now)
	failed = append(failed, s.makeRoom(ctx, now))
	failed = append(failed, s.reportPurges(ctx, now))
	return errors.Join(failed...)
}

// list reads the trash again if it may have changed.
func (s *Sweeper) list(ctx context.Context, now time.Time) error {
	info, err := os.Stat(s.trash.Dir())
	if err != nil {
		s.entries = nil // there is no trash, or its disk is not mounted
		return nil
	}
	// An entry gets its data shortly after the directory has changed.
	settled := info.ModTime().Equal(s.modified) && s.listed.Sub(s.modified).Abs() > relistInterval
	if settled && now.Sub(s.listed) < relistInterval {
		return nil
	}
	s.listed, s.modified = now, info.ModTime()
	if s.entries, err = s.trash.ListExpendable(); err != nil {
		return err
	}
	deleted := map[string]time.Time{}
	for _, e := range s.entries {
		known, found := s.deleted[e.ID]
		if !found {
			known = now.Add(-s.trash.Age(e))
		}
		deleted[e.ID] = known
	}
	s.deleted = deleted
	maps.DeleteFunc(s.refusals, func(id string, _ refusal) bool { return deleted[id].IsZero() })
	maps.DeleteFunc(s.sizes, func(id string, _ disks.Share) bool { return deleted[id].IsZero() })
	return s.trash.Tidy(ctx, now.Add(-time.Hour))
}

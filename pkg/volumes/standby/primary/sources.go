package primary

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/volumes/internal/diskdeath"
	"github.com/kelp-project/kelp/pkg/volumes/internal/freezer"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// The names in the directory of a pair.
const (
	assignmentFile = "pair.json"
	boundMarker    = "bound"
	resumedMarker  = "resumed"
	parkedMarker   = "parked"
)

// Machine is what the sources need to know about this machine.
type Machine struct {
	Storage string // the storage directory
	Cgroups string // where the cgroup file systems are mounted
	Holds   string // where the freezer records who holds a pod
	// Servers returns the names of all servers, and Connect a client for one of them.
	Servers func() ([]string, error)
	Connect func(server string) (peer.Client, error)
	Now     standby.Clock
}

func (m Machine) storage() volumedir.Storage { return volumedir.At(m.Storage) }

func (m Machine) freezer() freezer.Freezer { return freezer.At(m.Cgroups, m.Holds) }

// Sources has the pairs whose primary this machine is. It is safe for concurrent use.
type Sources struct {
	machine Machine
	changed wakeup.Signal // a source was added, or has frozen or thawed its pods
	started wakeup.Signal // a source has begun to run
	disk    *diskdeath.Watch

	mu  sync.Mutex
	all map[string]*source
}

// New returns Sources that are not running yet.
func New(m Machine) *Sources {
	return &Sources{machine: m, changed: wakeup.New(), started: wakeup.New(), disk: &diskdeath.Watch{Dir: m.Storage}, all: map[string]*source{}}
}

// list returns the sources. It looks for new ones each time, because their disk can be mounted late.
func (s *Sources) list() ([]*source, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids, err := s.machine.storage().Pairs(volumedir.Sending)
	failed := []error{err}
	for _, id := range ids {
		if s.all[id] != nil {
			continue
		}
		var a standby.Assignment
		found, err := atomicfile.ReadJSON(filepath.Join(s.machine.storage().PairDir(volumedir.Sending, id), assignmentFile), &a)
		failed = append(failed, err)
		if found && err == nil {
			s.all[id] = newSource(s.machine, a, s.disk, s.changed.Send)
			s.changed.Send()
		}
	}
	return slices.Collect(maps.Values(s.all)), errors.Join(failed...)
}

// Run sends copies and holds leases until ctx is done. Without pairs, it only watches the disk.
func (s *Sources) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { s.watchDisk(ctx) })
	loop := poll.Loop{Changed: s.changed, Warning: "failed to read standby copies, retrying"}
	return loop.Run(ctx, func(ctx context.Context) error {
		list, err := s.list()
		var frozen []error
		for _, one := range list {
			if one.started.CompareAndSwap(false, true) {
				running.Go(func() { s.runOne(ctx, one) })
				s.started.Send()
			}
			frozen = append(frozen, one.fence.problem())
		}
		health.Report(ctx, health.VolumeFrozen, errors.Join(frozen...))
		return errors.Join(err, s.liftOrphans())
	})
}

func (s *Sources) runOne(ctx context.Context, one *source) {
	one.run(log.WithLogger(ctx, log.G(ctx).WithField("name", one.Claim)))
	if ctx.Err() != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, one.ID)
	s.changed.Send()
}

// Assign begins a pair, or changes its mode.
func (s *Sources) Assign(a standby.Assignment) error {
	// With a dead disk, the mode changes only in memory.
	if err := s.save(a); err != nil && !s.disk.State().Dead() {
		return err
	}
	list, _ := s.list() // Run reports the others
	for _, one := range list {
		if one.ID == a.ID {
			one.auto.Store(a.Auto)
			one.lease.Doubt()
			one.renew.Send()
		}
	}
	return nil
}

func (s *Sources) save(a standby.Assignment) error {
	storage := s.machine.storage()
	if err := storage.CheckDisk(); err != nil { // a bare mount point must stay empty
		return err
	}
	if err := storage.MakePairDir(volumedir.Sending, a.ID); err != nil {
		return err
	}
	return atomicfile.WriteJSON(filepath.Join(storage.PairDir(volumedir.Sending, a.ID), assignmentFile), a)
}

// Survey describes the sources, by the ID of their pair. The leader assigns those again that are missing.
func (s *Sources) Survey() map[string]standby.Source {
	list, _ := s.list() // Run reports it
	found := map[string]standby.Source{}
	for _, one := range list {
		found[one.ID] = one.describe()
	}
	return found
}

// CopyNow makes one copy of each volume without waiting for its turn, and returns the errors.
func (s *Sources) CopyNow(ctx context.Context) error {
	list, err := s.list()
	failed := []error{err}
	for _, one := range list {
		failed = append(failed, one.sender.copy(ctx))
	}
	return errors.Join(failed...)
}

// CheckMount returns an error if a path is in a volume that another node may have.
func (s *Sources) CheckMount(path string) error {
	name, ours := s.machine.storage().NameOf(path)
	if !ours {
		return nil
	}
	list, _ := s.list() // the leader frees a pair that cannot be read
	for _, one := range list {
		if one.Directory == name && one.fence.parked.Load() {
			cause := fmt.Errorf("%s is held for a reboot, until the servers confirm that its standby copy has not taken over", one.Claim)
			return volumedir.Refusal{Cause: cause, Fenced: true}
		}
		if one.Directory == name && !one.fence.permits() {
			cause := fmt.Errorf("the standby copy of %s on %s may have taken over: this node waits for that server, or for quorum", one.Claim, one.Standby)
			return volumedir.Refusal{Cause: cause, Fenced: true}
		}
	}
	return nil
}

package replica

import (
	"context"
	"errors"
	"path/filepath"
	"sync"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const stateFile = "pair.json"

// errUnknown reports a pair that this server does not have, has closed, or has for another node.
var errUnknown = errors.New("the server keeps no such standby copy for this node")

// Store has the standby copies on this machine. It is safe for concurrent use.
type Store struct {
	dir     string
	storage volumedir.Storage
	now     standby.Clock

	mu  sync.Mutex
	all map[string]*replica
}

// NewStore returns the Store in a storage directory, which need not exist.
func NewStore(dir string, now standby.Clock) *Store {
	return &Store{dir: dir, storage: volumedir.At(dir), now: now, all: map[string]*replica{}}
}

// open returns the replica with an ID. It looks for its file each time, because disks come and go.
func (s *Store) open(id string) (*replica, error) {
	if !volumedir.ValidID(id) {
		return nil, errUnknown
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	file := filepath.Join(s.storage.PairDir(volumedir.Receiving, id), stateFile)
	if !atomicfile.Exists(file) {
		delete(s.all, id)
		return nil, errUnknown
	}
	if r := s.all[id]; r != nil {
		return r, nil
	}
	r := &replica{store: s, id: id, file: file}
	if _, err := atomicfile.ReadJSON(file, &r.saved); err != nil {
		return nil, err
	}
	r.saved.Copy.Name = r.saved.Snapshot // format 5 has only that
	r.lease = standby.Grantor{Closed: r.saved.Closed, Answered: s.now()}
	s.all[id] = r
	return r, nil
}

// list returns the replicas that can be read. The leader replaces the others.
func (s *Store) list() (list []*replica, _ error) {
	ids, err := s.storage.Pairs(volumedir.Receiving)
	for _, id := range ids {
		if r, err := s.open(id); err == nil {
			list = append(list, r)
		}
	}
	return list, err
}

// Create prepares for the copies of a new pair.
func (s *Store) Create(ctx context.Context, p standby.Pair, shape volumedir.Shape) error {
	if err := btrfs.Check(s.dir); err != nil {
		return err
	}
	if err := s.storage.MakePairDir(volumedir.Receiving, p.ID); err != nil {
		return err
	}
	if err := btrfs.Create(ctx, s.storage.Snapshots(volumedir.Receiving, p.ID)); err != nil {
		return err
	}
	file := filepath.Join(s.storage.PairDir(volumedir.Receiving, p.ID), stateFile)
	return atomicfile.WriteJSON(file, saved{Replica: standby.Replica{Pair: p}, Shape: shape})
}

// Survey describes the replicas, by the ID of their pair.
func (s *Store) Survey() (map[string]standby.Replica, error) {
	list, err := s.list()
	found := map[string]standby.Replica{}
	for _, r := range list {
		state := r.state()
		if _, err := btrfs.Inspect(r.inbox()); err != nil {
			state.Closed = true
		}
		found[r.id] = state.Replica
	}
	return found, err
}

// Entries describes the copies that count, as they would be in the trash.
func (s *Store) Entries() (entries []volumedir.Entry, _ error) {
	list, err := s.list()
	for _, r := range list {
		if state := r.state(); state.Snapshot != "" {
			entries = append(entries, state.entry(""))
		}
	}
	return entries, err
}

// Retire closes a pair, if this machine has it, and moves its copy to the trash.
func (s *Store) Retire(ctx context.Context, id string, as volumedir.Origin) error {
	r, err := s.open(id)
	if err != nil {
		return s.retireUnreadable(ctx, id)
	}
	if err := r.close(); err != nil {
		return err
	}
	return r.retire(ctx, as)
}

// Promote is Retire for a copy that an undelete takes next. It waits until the lease of the primary has
// expired. The entry does not expire, in case the undelete is undone.
func (s *Store) Promote(ctx context.Context, id string) error {
	r, err := s.open(id)
	if errors.Is(err, errUnknown) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := r.close(); err != nil {
		return err
	}
	if err := poll.Forever(ctx, r.checkExpired); err != nil {
		return err
	}
	return r.retire(ctx, volumedir.Origin{Reason: volumedir.NodeLost})
}

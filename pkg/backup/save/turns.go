package save

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// turns is what the Snapshot objects say about the servers that take turns.
type turns struct {
	// last is when each server has saved its last scheduled snapshot, and succeeded its last complete one.
	last, succeeded map[string]time.Time
	// newest is the last scheduled snapshot of any server, or a later complete snapshot that a person has saved.
	newest apis.Snapshot
}

// turnsOf ignores snapshots from the future, with which a server would never get its turn again.
func turnsOf(objects []apis.Snapshot, now time.Time) turns {
	t := turns{last: map[string]time.Time{}, succeeded: map[string]time.Time{}}
	for _, o := range objects {
		created, isScheduled := o.Spec.Created, o.Spec.Reason == store.Scheduled
		if o.Status.State != apis.SnapshotGood || created.After(now.Add(time.Hour)) {
			continue
		}
		isAsked := o.Spec.Reason == store.OnDemand && !o.Status.Incomplete
		decides := isScheduled || isAsked
		if decides && created.After(t.newest.Spec.Created) {
			t.newest = o
		}
		if isScheduled && created.After(t.last[o.Spec.Node]) {
			t.last[o.Spec.Node] = created
		}
		if !o.Status.Incomplete && created.After(t.succeeded[o.Spec.Node]) {
			t.succeeded[o.Spec.Node] = created
		}
	}
	return t
}

// lastOf returns the latest of the times of all servers.
func lastOf(byServer map[string]time.Time) (last time.Time) {
	for _, at := range byServer {
		if at.After(last) {
			last = at
		}
	}
	return last
}

// incomplete returns what the newest snapshot lacks, or nil.
func (t turns) incomplete() error {
	if !t.newest.Status.Incomplete {
		return nil
	}
	return errors.New(t.newest.Status.Message)
}

// take has the keeper with the older last snapshot save the next one. If that fails, the next server takes its place.
// Without a keeper, this server saves it. Passed are the errors of servers that respond, and whose turn another took.
func (t turns) take(servers []server, own string, save func(server) (store.Entry, error)) (e store.Entry, passed, err error) {
	hasTriedOwn := false
	for keepers := keepersOf(servers); len(keepers) > 0; keepers = keepersOf(servers) {
		next := slices.MinFunc(keepers, func(a, b server) int { return t.last[a.name].Compare(t.last[b.name]) })
		if e, err = save(next); err == nil {
			return e, passed, nil
		}
		isAway := errors.Is(err, peer.ErrUnreachable) || errors.Is(err, peer.ErrUnsupported)
		if !isAway {
			passed = errors.Join(passed, err)
		}
		hasTriedOwn = hasTriedOwn || next.name == own
		markDown(servers, next.name)
	}
	if hasTriedOwn {
		return e, nil, cmp.Or(passed, err)
	}
	e, err = save(server{name: own})
	return e, passed, err
}

// saveInTurn saves a scheduled snapshot on the server whose turn it is.
func (s *Scheduler) saveInTurn(ctx context.Context, c *apiClient, from Source, r Request) (e store.Entry, passed, err error) {
	servers := s.readTurns(ctx, c)
	if servers == nil {
		e, err = s.save(ctx, from, r)
		return e, nil, err
	}
	defer s.readTurns(ctx, c)
	save := func(next server) (store.Entry, error) {
		if next.name == from.Node {
			return s.saveAndPublish(ctx, r)
		}
		return saveOn(ctx, from, next, r)
	}
	e, passed, err = s.currentTurns().take(servers, from.Node, save)
	if err != nil {
		return e, passed, err
	}
	if next, isNeeded := s.refused.standIn(servers, e); isNeeded {
		if _, err := save(next); err != nil {
			log.G(ctx).WithError(err).Warn("failed to save snapshot on a server with more room")
		}
	}
	return e, passed, nil
}

// readTurns records the snapshots of all servers, and returns the servers. It returns none if this server saves all
// scheduled snapshots itself, which it also does if it cannot read the others.
func (s *Scheduler) readTurns(ctx context.Context, c *apiClient) (servers []server) {
	var objects []apis.Snapshot
	var err error
	if from := s.source(); !from.Snapshots.EveryServer {
		servers, err = s.peers(ctx, from)
	}
	if servers != nil {
		objects, err = c.objectsOf(ctx, servers)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.turns = turns{}
	if err != nil {
		log.G(ctx).WithError(err).Debug("failed to read snapshots of other servers")
		return nil
	}
	if servers != nil {
		s.turns = turnsOf(objects, s.now())
	}
	return servers
}

func (s *Scheduler) currentTurns() turns {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.turns
}

// isRelieved reports whether two other servers keep the snapshots, and both have a complete one from after a time.
func (t turns) isRelieved(servers []server, own string, after time.Time) bool {
	keepers := keepersOf(servers)
	lacksLater := func(s server) bool { return s.name == own || !t.succeeded[s.name].After(after) }
	return len(keepers) == 2 && !slices.ContainsFunc(keepers, lacksLater)
}

// watchStandIn calls dropStandIn once an hour until ctx ends.
func (s *Scheduler) watchStandIn(ctx context.Context, c *apiClient) error {
	return poll.Loop{Every: time.Hour}.Run(ctx, func(ctx context.Context) error { return s.dropStandIn(ctx, c, s.source()) })
}

// dropStandIn deletes the last scheduled snapshots of a server that has stood in for a keeper, once they have reached
// snapshots.maxAge. Retention alone would keep them, and with them a full copy of all volumes, for ever.
func (s *Scheduler) dropStandIn(ctx context.Context, c *apiClient, from Source) error {
	list, err := from.Dir.List()
	if err != nil {
		return err
	}
	old, err := from.Overage(list, s.now())
	if err != nil || len(old) == 0 {
		return err
	}
	servers, err := s.peers(ctx, from)
	if err != nil || servers == nil {
		return err
	}
	objects, err := c.objectsOf(ctx, servers)
	if err != nil || !turnsOf(objects, s.now()).isRelieved(servers, from.Node, old[len(old)-1].Created) {
		return err
	}
	defer s.wakeSync.Send()
	for _, e := range old {
		if err := from.Dir.Delete(e.Name); err != nil {
			return err
		}
	}
	return nil
}

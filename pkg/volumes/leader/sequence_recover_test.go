package leader

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/namespace"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

func (s *site) report(results ...planning.Result) {
	for _, r := range results {
		s.say(r.Claim, r.Note, r.Err)
	}
}

// snapshotOf returns the snapshot that a step selects. It is empty before the first one.
func (s *site) snapshotOf(next step) savedObjects {
	if len(s.snapshots) == 0 {
		return savedObjects{}
	}
	return s.snapshots[max(len(s.snapshots)-1-next.snapshot, 0)]
}

func only(claim string) func(string) bool { return func(other string) bool { return other == claim } }

var restoreVolume = action{
	forms:     []string{"kelp volume restore CLAIM", "kelp volume restore CLAIM --snapshot SNAPSHOT", "kelp volume restore CLAIM --prefer newest"},
	isCommand: true,
	run: func(ctx context.Context, s *site, next step) effect {
		s.createNamespace(next.namespace())
		r := planning.RestoreRequest{Claim: next.claim}
		switch next.variant {
		case 1:
			r.Snapshot = s.snapshotOf(next).set
		case 2:
			r.Prefer = copies.PreferNewest
		}
		s.report(s.Restore(ctx, r, s.show))
		return effect{isCommand: true, recovers: only(next.claim), takesNewest: next.variant == 2}
	},
}

var undelete = action{
	forms:     []string{"kelp volume undelete CLAIM", "kelp volume undelete CLAIM --prefer newest"},
	isCommand: true,
	run: func(ctx context.Context, s *site, next step) effect {
		s.createNamespace(next.namespace())
		r := planning.UndeleteRequest{Claim: next.claim}
		if next.variant == 1 {
			r.Prefer = copies.PreferNewest
		}
		s.report(s.Undelete(ctx, r, s.show))
		return effect{isCommand: true, recovers: only(next.claim), takesNewest: next.variant == 1}
	},
}

var restoreNamespace = action{
	forms: []string{
		"restore namespace NAMESPACE from SNAPSHOT with --prefer backup", "restore namespace NAMESPACE from SNAPSHOT",
		"restore namespace team from SNAPSHOT with --prefer backup",
	},
	isCommand: true,
	run: func(ctx context.Context, s *site, next step) effect {
		r := namespace.Request{Namespace: next.namespace(), Prefer: copies.PreferBackup, API: s.clients, Volumes: s.Cluster, Progress: s.show}
		r.History = namespace.NewHistory(r.Namespace, nil, nil)
		switch next.variant {
		case 1:
			r.Prefer = ""
		case 2:
			r.Namespace = "team"
			s.remove("team/db")
		}
		results, err := namespace.Restore(ctx, s.stateOf(s.snapshotOf(next)), r)
		s.say(notesOf(results), err)
		inNamespace := func(claim string) bool { return strings.HasPrefix(claim, r.Namespace+"/") }
		return effect{isCommand: true, recovers: inNamespace, takesNewest: next.variant == 1}
	},
}

func notesOf(results []namespace.Result) string {
	var notes []string
	for _, r := range results {
		notes = append(notes, r.Notes...)
	}
	return strings.Join(notes, "\n")
}

// claimsOn returns whether a claim has its volume on a node now.
func (s *site) claimsOn(node string) func(string) bool {
	on := map[string]bool{}
	for _, claim := range sequenceClaims {
		v, found := s.volumeOf(claim)
		on[claim] = found && v.Node() == node
	}
	return func(claim string) bool { return on[claim] }
}

var declareLost = action{
	forms:     []string{"kelp node lost for the node of CLAIM", "kelp node lost --node NODE for the node of CLAIM", "kelp node lost --prefer backup for the node of CLAIM"},
	isCommand: true,
	run: func(ctx context.Context, s *site, next step) effect {
		if s.lost == "" {
			s.lost = s.nodeOf(next)
		}
		if !s.maySwitchOff(s.lost) || s.evicted[s.lost] {
			return effect{}
		}
		s.switchOff(s.lost)
		s.markAsLost(s.lost)
		e := effect{isCommand: true, recovers: s.claimsOn(s.lost), takesNewest: next.variant != 2}
		r := planning.RescueRequest{Lost: s.lost}
		switch {
		case next.variant == 1 && s.isUp(next.node):
			r.Node = next.node
		case next.variant == 2:
			r.Prefer = copies.PreferBackup
		}
		plans, err := s.PlanRescue(ctx, r)
		s.say(err)
		s.report(s.Rescue(ctx, plans, s.show)...)
		return e
	},
}

var evict = action{forms: []string{"evict the node of CLAIM, and kelp volume restore --lost"}, isCommand: true, run: func(ctx context.Context, s *site, next step) effect {
	if s.lost == "" {
		s.lost = s.nodeOf(next)
	}
	node := s.lost
	if !s.maySwitchOff(node) {
		return effect{}
	}
	e := effect{isCommand: true, recovers: s.claimsOn(node), takesNewest: true, mayDelete: func(c foundCopy) bool { return c.node == node }}
	if !s.evicted[node] {
		s.switchOff(node)
		s.evicted[node] = true
		s.givenUp[node] = true
		s.evict(node)
	}
	results, err := s.RestoreLost(ctx, planning.RescueRequest{}, s.show)
	s.say(err)
	s.report(results...)
	return e
}}

// The records of the repositories stay, because the first start finds them in their catalogs.
var restoreCluster = action{
	forms: []string{"restore the cluster from SNAPSHOT", "restore the cluster from SNAPSHOT with --roll-back-volumes", "restore the cluster from SNAPSHOT, and then switch all nodes on"},
	run: func(ctx context.Context, s *site, next step) effect {
		saved := s.snapshotOf(next)
		if saved.set == "" {
			return effect{}
		}
		s.stopLeader()
		s.replaceObjects(saved)
		s.replacePairs(saved.pairs)
		s.noteHolds()
		operations, err := s.Operations.List(ctx)
		must(s.t, err)
		for name := range operations {
			must(s.t, state.Delete(ctx, s.Documents, operation.Document(name)))
		}
		s.state.Lock()
		s.listensToEvents = true
		s.state.Unlock()
		s.epoch = fencing.Epoch{ID: fmt.Sprint("epoch-", s.now), At: time.Now()}
		if s.layout == threeServers {
			_ = s.maintain() // a leader begins with a pass, and more follow
		}
		r := volumes.Recovery{Epoch: s.epoch.ID, Snapshot: saved.set, Saved: saved.at, RollBack: next.variant == 1}
		start := s.recovery(r)
		start.began = s.epoch.At
		err = start.run(ctx)
		s.startLeader()
		if errors.As(err, new(operation.BusyError)) { // a failover was faster, and Recover tries again
			s.awaitRecoveries(ctx)
			err = start.run(ctx)
		}
		must(s.t, err)
		s.awaitRecoveries(ctx)
		if next.variant == 2 {
			bringBack.run(ctx, s, next)
			s.awaitRecoveries(ctx)
		}
		s.cancelTransfers()
		return effect{isCommand: true, recovers: func(string) bool { return true }, takesNewest: next.variant != 1}
	},
}

// The node returns before the leader can set its directories aside.
var restoreClusterWith = action{forms: []string{"switch NODE on, and restore the cluster from SNAPSHOT"}, run: func(ctx context.Context, s *site, next step) effect {
	s.switchOn(next.node)
	return restoreCluster.run(ctx, s, next)
}}

// awaitRecoveries returns when each recovery has ended, or waits for a node, a backup or space.
func (s *site) awaitRecoveries(ctx context.Context) {
	for _, op := range s.activeOperations() { // only a new attempt counts
		must(s.t, s.Operations.Update(s.t.Context(), &op, func(o *operation.Operation) { o.Progress = "" }))
	}
	waited := map[string]bool{}
	_ = poll.Forever(ctx, func(context.Context) error { // ends with the step
		for _, op := range s.activeOperations() {
			waited[op.ID] = waited[op.ID] || strings.HasPrefix(op.Progress, "waiting:")
			if !waited[op.ID] {
				return errors.New(op.Name + ": " + op.Progress)
			}
		}
		return nil
	})
}

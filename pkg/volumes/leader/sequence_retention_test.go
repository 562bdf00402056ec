package leader

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

var expireBackups = action{
	forms: []string{"keep only the last snapshot", "keep only the first and the last snapshot"},
	run: func(ctx context.Context, s *site, next step) effect {
		all, err := s.Sets(ctx)
		must(s.t, err)
		for i, set := range all {
			if i >= next.variant && i < len(all)-1 {
				must(s.t, state.Delete(ctx, s.Documents, volumes.SetsDir+"/"+set.Name))
			}
		}
		s.ageTransfers(ctx)
		s.listedFates = s.listFates(ctx, copies.Backup, "")
		must(s.t, s.Operations.Submit(ctx, operation.New(operation.Prune)))
		return effect{prunes: true, mayDelete: func(c foundCopy) bool { return c.repository != "" }}
	},
}

// ageTransfers ends the minute after a move, in which a prune doubts that a volume of the claim is deleted.
func (s *site) ageTransfers(ctx context.Context) {
	for _, claim := range sequenceClaims {
		op, err := s.Operations.Get(ctx, operation.TransferName(claim))
		must(s.t, err)
		if !op.Finished.IsZero() {
			must(s.t, s.Operations.Update(ctx, &op, func(o *operation.Operation) { o.Finished = o.Finished.Add(-time.Minute) }))
		}
	}
}

var restartKelp = action{forms: []string{"restart the node of CLAIM"}, run: func(_ context.Context, s *site, next step) effect {
	if name := s.nodeOf(next); s.isUp(name) {
		s.startKelp(name)
	}
	return effect{}
}}

var countCopies = action{
	forms:    []string{"count the copies", "count the copies after an ordinary life"},
	onlyData: true,
	run: func(_ context.Context, _ *site, next step) effect {
		return effect{isBounded: true, isOrdinary: next.variant == 1}
	},
}

// addRetention adds a backup and the expiry of all else, and returns the step that counts what is left.
func (g *generator) addRetention() *step {
	for _, a := range []action{bringBack, backUp, expireBackups, expireAll, countCopies} {
		g.steps = append(g.steps, step{action: a, claim: g.claim, node: "server"})
	}
	return &g.steps[len(g.steps)-1]
}

// addOrdinaryLife adds steps after which no copy may wait for a person. The second claim gets no writes.
func (g *generator) addOrdinaryLife(withStandby bool) {
	if withStandby {
		g.nodes = failoverNodes
	}
	for _, g.claim = range []string{sequenceClaims[1], sequenceClaims[0]} {
		g.add(install).claim = g.claim
	}
	if withStandby {
		g.add(askForAuto)
	}
	for range 5 {
		g.add(write).claim = g.claim
		g.add(backUp, backUp, backUp, sendCopies)
		next := g.add(move, move, restoreVolume, restoreVolume, undelete, importFiles, restartKelp, deleteClaim, backUp)
		if next.isOneOf(backUp) {
			isMoved := g.add(move, write).isOneOf(move)
			restore := g.add(restoreCluster)
			restore.snapshot = 0
			if isMoved && restore.variant == 1 { // a rollback leaves the target of the move, which has diverged
				restore.variant = 0
			}
		} else if next.isOneOf(deleteClaim) {
			claim := next.claim
			g.add(undelete, restoreVolume).claim = claim
		}
		if g.IntN(3) == 0 {
			g.add(expireBackups).variant = 1
		}
	}
	g.addRetention().variant = 1
}

// noteGivenUp records the files that a person has let go in a step: by deleting a claim or a snapshot, or by asking
// for other data. That includes no copy of which kelp warns.
func (s *site) noteGivenUp(before, after []foundCopy, e effect) {
	for _, c := range before {
		now := boundCopy(after, c.claim)
		wasRecovered := e.recovers != nil && e.recovers(c.claim)
		isReplaced := c.bound && wasRecovered && now.inode != c.inode
		isDeclined := wasRecovered && !e.takesNewest && !c.warns
		if isReplaced || isDeclined {
			s.letGo = s.letGo.Union(c.files)
		}
	}
}

// checkPruned requires that a later backup has all records of a backup that has expired, unless a person has let
// them go. Deleting a claim does that.
func (s *site) checkPruned(before, after []foundCopy) violation {
	left := sets.New[string]()
	for _, c := range after {
		if c.repository != "" {
			left = left.Union(c.files)
		}
	}
	for _, c := range before {
		v, exists := s.volumeOf(c.claim)
		isDeleted := !exists || v.PV.Name != c.volume
		lost := c.files.Difference(left).Difference(s.letGo)
		// The test has damaged a later backup, or the order of the leader is all that format 6 has recorded.
		isUnknown := s.hasUnnoticedDamage(c.claim) || !c.isStamped
		if c.repository != "" && len(lost) > 0 && !isUnknown && (!isDeleted || c.warns) {
			return violation{"a backup has expired with records that no other backup has", c.String()}
		}
	}
	return violation{}
}

func (s *site) hasUnnoticedDamage(claim string) bool {
	all, err := s.Repositories.List(s.t.Context())
	must(s.t, err)
	for _, r := range all {
		if r.Claim == claim && s.damaged[r.Name] && r.Problem == "" {
			return true
		}
	}
	return false
}

// checkBounded requires that retention has left only copies that wait for a person, and none after an ordinary life.
// It applies to the claims that the last snapshot has backed up.
func (s *site) checkBounded(all []foundCopy, isOrdinary bool) violation {
	if len(s.snapshots) == 0 { // the search for a shorter sequence has left out all backups
		return violation{}
	}
	last := s.snapshots[len(s.snapshots)-1].set
	found, err := s.FindCopies(s.t.Context(), volumes.Search{})
	must(s.t, err)
	for _, c := range all {
		isBackedUp := slices.ContainsFunc(all, func(b foundCopy) bool { return b.claim == c.claim && b.name == last })
		isNeeded := c.bound || c.name == last || c.reason == liveStandby
		isFormer := len(found.FormerVolumes()[c.claim]) > 0
		isUnreportedBackup := c.repository != "" && !c.warns
		expires := c.isExpendable() || isUnreportedBackup
		switch {
		case !isBackedUp, isNeeded, isFormer:
		case isOrdinary:
			return violation{"a copy outlasts retention after an ordinary life", fmt.Sprint(c, ", warns: ", c.warns)}
		case expires && !s.lacksStamps:
			return violation{"a copy outlasts retention without a warning", c.String() + s.describeFates(c.claim)}
		}
	}
	return violation{}
}

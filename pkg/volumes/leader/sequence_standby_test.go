package leader

import (
	"context"
	"math/rand/v2"
	"path/filepath"
	"slices"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// liveStandby stands in the place of a reason for a standby copy that is not in the trash.
const liveStandby volumedir.Reason = "live standby"

var copyToStandby = action{forms: []string{"annotate CLAIM, and send all standby copies"}, needsBtrfs: true, run: func(ctx context.Context, s *site, next step) effect {
	s.annotate(next.claim, standby.Manual)
	s.maintainPairs(s.epoch, sequenceClaims...)
	for node, worker := range s.workers {
		if !s.isUp(node) {
			continue
		}
		_ = worker.Sources.CopyNow(ctx) // fails for the pairs that have ended
		for id, source := range worker.Sources.Survey() {
			if source.Problem == "" {
				s.copied[id] = s.now + 2
			}
		}
	}
	return effect{}
}}

var maintainPairs = action{forms: []string{"maintain the standbys", "maintain the standbys", "remove the annotation of CLAIM"}, run: func(_ context.Context, s *site, next step) effect {
	if next.variant == 2 {
		s.annotate(next.claim, "")
	}
	s.maintainPairs(s.epoch, sequenceClaims...)
	return effect{}
}}

// withStandbys adds steps for standby copies to a sequence. Full disks of btrfs have tests of their own.
func withStandbys(seed uint64, plain []step) (steps []step) {
	r := rand.New(rand.NewPCG(seed, 1))
	for _, next := range plain {
		if next.action.forms[0] == fillDisk.forms[0] {
			continue
		}
		steps = append(steps, next)
		switch {
		case next.action.forms[0] == write.forms[0] && r.IntN(3) > 0:
			steps = append(steps, step{action: copyToStandby, claim: next.claim})
		case r.IntN(4) == 0:
			steps = append(steps, step{action: maintainPairs, claim: next.claim, variant: r.IntN(3)})
		}
	}
	return steps
}

// findStandbys reads the standby copies on a machine.
func (s *site) findStandbys(node string) (all []foundCopy) {
	dirs, _ := filepath.Glob(s.machines[node].Paths.LocalStorage + "/.standby/receive/*/snapshots/*")
	for _, dir := range dirs {
		var pair standby.Pair
		_, err := atomicfile.ReadJSON(filepath.Join(dir, "../../pair.json"), &pair)
		must(s.t, err)
		c := s.readCopy(node, dir)
		c.name = pair.ID
		c.claim = pair.Claim
		c.reason = liveStandby
		c.time = s.copied[pair.ID]
		c.copyOf = pair.Subvolume
		all = append(all, c)
	}
	return all
}

// isCopyOfReplaced reports whether a person has replaced the source of a standby copy.
func isCopyOfReplaced(c foundCopy, all []foundCopy) bool {
	return c.copyOf != "" && slices.ContainsFunc(all, func(source foundCopy) bool {
		return source.subvolume == c.copyOf && source.reason == volumedir.DataReplaced
	})
}

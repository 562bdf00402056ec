package leader

import (
	"context"
	"path/filepath"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// liveStandby stands in the place of a reason for a standby copy that is not in the trash.
const liveStandby volumedir.Reason = "live standby"

var copyToStandby = action{forms: []string{"annotate CLAIM, and send all standby copies"}, needs: btrfsDisks, run: func(ctx context.Context, s *site, next step) effect {
	s.annotate(next.claim, standby.Manual)
	s.maintainPairs(s.epoch, sequenceClaims...)
	return sendCopies.run(ctx, s, next)
}}

var sendCopies = action{forms: []string{"send all standby copies"}, run: func(ctx context.Context, s *site, _ step) effect {
	for _, name := range s.nodes {
		if s.isUp(name) {
			_ = s.workerOf(name).Sources.CopyNow(ctx) // fails for the pairs that have ended
		}
	}
	return effect{}
}}

var askForAuto = action{forms: []string{"annotate CLAIM with auto"}, protects: true, needs: threeServers, run: func(_ context.Context, s *site, next step) effect {
	s.annotate(next.claim, standby.Auto)
	return effect{}
}}

var replaceStandby = action{
	forms: []string{
		"cordon the standby of CLAIM for ten minutes",
		"switch off the standby of CLAIM for ten minutes",
		"cordon the standby of CLAIM for ten minutes, and let first copies break",
		"switch off the standby of CLAIM for ten minutes, and let first copies break",
	},
	needs: threeServers,
	run: func(_ context.Context, s *site, next step) effect {
		old := s.listedStandbys()[next.claim].Node
		if old == "" || !s.isUp(old) {
			return effect{}
		}
		s.firstCopiesBreak.Store(next.variant >= 2)
		if next.variant%2 == 0 {
			s.changeNode(old, func(n *corev1.Node) { n.Spec.Unschedulable = true })
		} else {
			s.kill(old)
		}
		_ = s.maintain() // the leader notices it, and more passes follow
		for id, since := range s.pairs.unwell {
			s.pairs.unwell[id] = since.Add(-standby.ReplaceAfter)
		}
		return effect{}
	},
}

// listedStandbys returns what kelp volume list says about the standby of each claim.
func (s *site) listedStandbys() map[string]volumelist.StandbyStatus {
	if s.layout != threeServers {
		return nil
	}
	list, err := s.List(s.t.Context(), config.Snapshots{})
	must(s.t, err)
	s.Measure(s.t.Context(), list)
	found := map[string]volumelist.StandbyStatus{}
	for _, v := range list {
		if v.Standby != nil {
			found[v.Claim] = *v.Standby
		}
	}
	return found
}

var maintainPairs = action{forms: []string{"maintain the standbys", "maintain the standbys", "remove the annotation of CLAIM"}, run: func(_ context.Context, s *site, next step) effect {
	if next.variant == 2 {
		s.annotate(next.claim, "")
	}
	s.maintainPairs(s.epoch, sequenceClaims...)
	return effect{}
}}

// findStandbys reads the standby copies on a machine.
func (s *site) findStandbys(node string) (all []foundCopy) {
	dirs, _ := filepath.Glob(s.machines[node].Paths.LocalStorage + "/.standby/receive/*/snapshots/*")
	for _, dir := range dirs {
		if found, _ := btrfs.Inspect(dir); !found.Received {
			continue // its stream was cut
		}
		var pair standby.Pair
		_, err := atomicfile.ReadJSON(filepath.Join(dir, "../../pair.json"), &pair)
		must(s.t, err)
		c := s.readCopy(node, dir)
		c.name = pair.ID
		c.claim = pair.Claim
		c.reason = liveStandby
		c.copyOf = pair.Subvolume
		c.time = s.lastHad[contentOf(c.copyOf, c.files)]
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

func (s *site) currentPairs() []standby.Record {
	all, err := s.Standbys.List(s.t.Context())
	must(s.t, err)
	return all
}

// replacePairs takes the records of the pairs back to a snapshot. One that stays is never missing.
func (s *site) replacePairs(saved []standby.Record) {
	const dir = "volumes/standbys/"
	for _, r := range s.currentPairs() {
		if !slices.ContainsFunc(saved, func(other standby.Record) bool { return other.ID == r.ID }) {
			must(s.t, state.Delete(s.t.Context(), s.Documents, dir+r.ID))
		}
	}
	for _, r := range saved {
		must(s.t, state.Put(s.t.Context(), s.Documents, dir+r.ID, r))
	}
}

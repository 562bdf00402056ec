package node

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// reportPurgeFor is how long a node reports that it has deleted the former data of a claim that was created again.
const reportPurgeFor = 24 * time.Hour

// recallPause is the time between two questions of recallFormerData. Each makes a server list the trash of all nodes.
const recallPause = 10 * time.Minute

// recallFormerData asks which young entries are the former data of claims. Otherwise they would age while their
// claims wait, and a full disk could delete them while no server responds. It deletes nothing, and leaves the servers
// time to start.
func (s *Sweeper) recallFormerData(ctx context.Context, now time.Time) {
	if now.Before(s.nextRecall) {
		return
	}
	isFirstPass := s.nextRecall.IsZero()
	s.nextRecall = now.Add(refusalPause)
	if isFirstPass {
		return
	}
	young := slices.DeleteFunc(slices.Clone(s.entries), func(e volumedir.Entry) bool { return s.age(e, now) >= s.Keep() })
	for entries := range slices.Chunk(young, volumedir.MaxAsked) {
		answer, err := s.Ask(ctx, s.questionAbout(entries, now))
		if err != nil {
			return
		}
		for _, e := range entries {
			if fate := answer.Fates[e.ID]; fate.IsFormerData() {
				s.keepEntry(ctx, e, fate, now)
			}
		}
	}
	s.nextRecall = now.Add(recallPause)
}

// hasSuccessor reports whether an entry has data, and this node has a volume for a claim with the same name.
func (s *Sweeper) hasSuccessor(ctx context.Context, e volumedir.Entry) bool {
	all, _ := volumedir.At(filepath.Dir(s.trash.Dir())).List() // without a list, the entry has its usual place
	hasVolume := slices.ContainsFunc(all, func(v volumedir.Volume) bool {
		return volumedir.ClaimOf(filepath.Base(v.Path)) == volumedir.ClaimOf(e.Directory)
	})
	return hasVolume && !isEmpty(ctx, s.trash.Path(e.ID))
}

// reclaimEarly deletes an entry while space is short. It records a problem if that was the last resort.
func (s *Sweeper) reclaimEarly(ctx context.Context, e volumedir.Entry, fate volumedir.Fate, now time.Time) error {
	err := s.reclaim(ctx, e, fate, 0)
	if fate.Kind == volumedir.LastResort && !atomicfile.Exists(s.trash.Path(e.ID)) {
		s.purges = append(s.purges, health.Problem{
			Code:   health.VolumePurgedEarly,
			Object: e.Claim,
			Cause:  fmt.Sprintf("the disk was full and no server responded, so kelp has deleted the former data of %s from the trash, although that claim was created again without it", e.Claim),
			Remedy: "free some space; kelp volume list " + e.Claim + " shows whether a backup has that data",
			Since:  now,
		})
	}
	return err
}

// reportPurges reports the problems of reclaimEarly until they are old.
func (s *Sweeper) reportPurges(ctx context.Context, now time.Time) {
	if len(s.purges) == 0 {
		return
	}
	s.purges = slices.DeleteFunc(s.purges, func(p health.Problem) bool { return now.Sub(p.Since) >= reportPurgeFor })
	var problems []error
	for _, p := range s.purges {
		problems = append(problems, p)
	}
	health.Report(ctx, health.VolumePurgedEarly, errors.Join(problems...))
}

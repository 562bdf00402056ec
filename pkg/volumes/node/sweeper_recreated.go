package node

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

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

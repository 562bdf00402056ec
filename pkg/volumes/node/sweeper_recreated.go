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

// goesLast reports whether an entry has the former data of a claim that was created again. A full disk can be why
// no server has responded, and then this disk must tell.
func (s *Sweeper) goesLast(ctx context.Context, e volumedir.Entry) bool {
	if isRecreated, isKnown := s.recreated[e.ID]; isKnown {
		return isRecreated
	}
	if e.Reason != volumedir.ClaimDeleted || e.Shape.IsShortLived(e.Until) {
		return false
	}
	return s.hasSuccessor(e) && !isEmpty(ctx, s.trash.Path(e.ID))
}

// hasSuccessor reports whether this node has a volume for a claim with the same name as that of an entry.
func (s *Sweeper) hasSuccessor(e volumedir.Entry) bool {
	all, _ := volumedir.At(filepath.Dir(s.trash.Dir())).List() // without a list, the entry has its usual place
	return slices.ContainsFunc(all, func(v volumedir.Volume) bool {
		return volumedir.ClaimOf(filepath.Base(v.Path)) == volumedir.ClaimOf(e.Directory)
	})
}

// reclaimLast deletes the entries that go last while space is still short, and records a problem for each.
func (s *Sweeper) reclaimLast(ctx context.Context, entries []volumedir.Entry, now time.Time) error {
	var failed []error
	for _, e := range entries {
		if !atomicfile.Exists(s.trash.Path(e.ID)) {
			continue // a person has undeleted or purged it
		}
		failed = append(failed, s.reclaim(ctx, e, volumedir.Unconfirmed, 0))
		if atomicfile.Exists(s.trash.Path(e.ID)) {
			continue
		}
		s.purges = append(s.purges, health.Problem{
			Code:   health.VolumePurgedEarly,
			Object: e.Claim,
			Cause:  fmt.Sprintf("the disk was full, so kelp has deleted the former data of %s from the trash, although that claim was created again without it", e.Claim),
			Remedy: "free some space; kelp volume list " + e.Claim + " shows whether a backup has that data",
			Since:  now,
		})
	}
	return errors.Join(failed...)
}

// reportPurges reports the problems of reclaimLast until they are old.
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

package copies

import (
	"cmp"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// clockSkew is by how much the clocks of two machines may differ before a date counts as wrong.
const clockSkew = time.Minute

// order sorts the copies of a claim, the newest first. Descent decides, and dates only propose an order among the
// copies that have diverged or have no stamp.
func (f Facts) order(list []Copy) {
	for i, c := range list {
		list[i].fromFuture = c.Time.After(f.Now.Add(clockSkew))
		list[i].abandoned = abandonedBy(c, list)
	}
	slices.SortFunc(list, func(a, b Copy) int {
		return cmp.Or(b.proposedTime().Compare(a.proposedTime()), cmp.Compare(a.Backup.ID, b.Backup.ID),
			cmp.Compare(a.Entry.ID, b.Entry.ID), cmp.Compare(a.Node, b.Node))
	})
	descent.Sort(list, (*Copy).follows)
}

// proposedTime puts the claim's own directory first, and a copy with a date in the future last.
func (c Copy) proposedTime() time.Time {
	switch {
	case c.isCurrent():
		return c.Time.Add(2 * clockSkew)
	case c.fromFuture:
		return time.Time{}
	}
	return c.Time
}

func (c Copy) isCurrent() bool {
	return c.Kind == Directory && (c.State == InUse || c.State == Unreachable)
}

// follows reports whether a copy is known to be later than another copy.
func (c *Copy) follows(other *Copy) bool {
	if c.Kind == Backup && other.Kind == Backup {
		return c.descent.Sequence > other.descent.Sequence
	}
	if c.isPastBranchOf(*other) || other.isPastBranchOf(*c) {
		return c.isPastBranchOf(*other)
	}
	isTrusted := c.State != Unconfirmed // any node can list any stamp
	descends := isTrusted && descent.IsNewer(c.descent, other.descent)
	return descends || c.isSourceOf(*other)
}

// Stamp returns the history of the copy. It is empty if that is not known.
func (c Copy) Stamp() descent.Stamp { return c.descent.Stamp }

func areStamped(a, b Copy) bool { return a.Stamp().IsRecorded() && b.Stamp().IsRecorded() }

// IsUndatedAgainst reports whether a wrong date is all that orders two copies.
func (c Copy) IsUndatedAgainst(other Copy) bool {
	hasWrongDate := c.fromFuture || other.fromFuture
	return hasWrongDate && c.IsOf(other.Identity) && !c.follows(&other) && !other.follows(&c)
}

// mayHaveMoreThan reports whether a copy that seems older may contain writes that a taken copy of its volume lacks.
func (c Copy) mayHaveMoreThan(taken Copy) bool {
	if c.Kind == Directory || c.State != Usable || !c.IsOf(taken.Identity) || taken.follows(&c) {
		return false
	}
	// Without stamps, nothing shows that the last backup had a wrong date, once that date has come.
	isLastState := c.Kind == Standby || c.Entry.Reason == volumedir.ClaimDeleted
	mayOutlastBackup := isLastState && taken.Kind == Backup
	return areStamped(c, taken) || mayOutlastBackup || taken.State == InUse
}

package copies

import (
	"cmp"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Gap is the time that a cluster has forgotten: from its snapshot to the restore. A volume can have gone to
// another directory in that time, while its PersistentVolume names the old one again.
type Gap struct {
	// From is zero after a reset, which has no snapshot.
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to"`
}

// Current returns the directory that a claim has now, if its node shows it.
func Current(all []Copy) (Copy, bool) { return first(all, isIn(Directory, InUse)) }

// Successor returns the directory that the claim had at the end of the gap, if that is not the current one
// and needs no decision of a person. The times of files say nothing, because pods can run on both.
func (g Gap) Successor(all []Copy, current Copy) (last Copy, found bool) {
	if g.From.IsZero() || current.Since.IsZero() {
		return Copy{}, false
	}
	last = current
	for _, c := range filter(all, isIn(Directory, Usable)) {
		if c.Volume == current.Volume && g.contains(c.Since) && c.Since.After(last.Since) {
			last = c
			found = true
		}
	}
	return last, found
}

func (g Gap) contains(t time.Time) bool { return t.After(g.From) && t.Before(g.To) }

// IsRival reports whether a copy can have writes from the gap that the current directory lacks. All are the
// copies of its claim.
func (g Gap) IsRival(c, current Copy, all []Copy) bool {
	switch {
	case c.State != Usable && c.State != Unconfirmed:
		return false
	case c.Kind == Directory && c.Volume == current.Volume:
		return true // no clock has a say in this case
	case c.Kind == Directory: // an undelete or a new installation has given the claim another volume
		return !g.From.IsZero() && g.contains(cmp.Or(c.Since, c.Time))
	case !c.IsOf(current.Identity):
		return false
	case c.Kind == Backup:
		isMisdated := !c.Time.Equal(c.Date())
		isFromGap := g.isLater(c.Time, current) && c.Time.Before(g.To)
		mayBeFromGap := isFromGap || isMisdated
		return isOfAnother(c, current) && mayBeFromGap && !hasSource(all, c)
	case c.Entry.Diverged:
		return false // it has its warning
	case g.WasSetAside(c):
		return true
	}
	wasGivenUp := c.Entry.Reason == volumedir.DataReplaced || c.Entry.Reason == volumedir.Converted
	isRedundant := sourceOf(all, c) >= 0
	// Pods run on until their node learns of the restore, and so do the copies to their standby.
	mayBeUnknown := c.Entry.DataTime().Before(g.To) || !c.Entry.Expendable() || c.Kind == Standby
	return !wasGivenUp && !isRedundant && mayBeUnknown && g.isLater(c.Entry.DataTime(), current)
}

// WasSetAside reports whether an entry of the trash was still a directory at the restore. A move to its node
// puts it there, and so does the return of a node that the snapshot has as lost.
func (g Gap) WasSetAside(c Copy) bool {
	return c.Entry.Reason == volumedir.NodeLost && !c.Entry.IsStandby() && c.Entry.Deleted.After(g.To)
}

// isLater reports whether data is from after the claim has got its current directory. What has happened to
// that since the restore knew nothing of the data, so then the snapshot counts.
func (g Gap) isLater(data time.Time, current Copy) bool {
	known := current.Since
	if known.IsZero() || known.After(g.To) {
		known = g.From
	}
	return !known.IsZero() && data.After(known)
}

// isOfAnother reports whether a backup is the last one of another directory than the current one. The name of
// its node does not prove that, because a disk can be in a machine with a new name.
func isOfAnother(backup, current Copy) bool {
	shape := backup.Backup.Repository.Shape
	isStatic := current.Path == "" // such volumes have no record of their former nodes
	wasThere := isStatic || slices.Contains(shape.Nodes(), current.Node)
	hadLeft := wasThere && shape.Node != current.Node
	differs := hadLeft || backup.Volume != current.Volume
	return differs && tookLastBackup(shape.Node, backup.Backup)
}

// hasSource reports whether a node still shows the directory of which a backup was made.
func hasSource(all []Copy, backup Copy) bool {
	_, found := first(all, func(c Copy) bool {
		isThere := c.Node == backup.Backup.Repository.Shape.Node && c.Volume == backup.Volume
		return c.Kind != Backup && c.State == Usable && isThere && !c.Time.Before(backup.Time)
	})
	return found
}

package copies

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// isSourceOf reports whether a copy is the directory from which a standby copy was made, wherever its
// node keeps that now. It then has all that the other one has.
func (c Copy) isSourceOf(other Copy) bool {
	isSameSubvolume := c.subvolume != "" && c.subvolume == other.Entry.CopyOf
	return isSameSubvolume && c.Node == other.Entry.Shape.Node && !other.Entry.Diverged
}

// sourceOf returns the index of the source of a standby copy, or -1. One that has diverged has none.
func sourceOf(list []Copy, standby Copy) int {
	if !standby.Entry.IsStandby() {
		return -1
	}
	return slices.IndexFunc(list, func(c Copy) bool { return c.isSourceOf(standby) })
}

// markSetAsideStandbys marks the standby copies of data that a person has replaced. If the node of the source is
// dead, the PersistentVolume shows that. A copy of the data that the replacement has brought back keeps its state.
func (f Facts) markSetAsideStandbys(list []Copy) {
	for i, c := range list {
		if !c.Entry.IsStandby() || c.State != Usable {
			continue
		}
		if source := sourceOf(list, c); source >= 0 {
			if list[source].isSetAside() {
				list[i].State = list[source].State
			}
		} else if pv := f.Volumes[c.Volume]; pv != nil && volumedir.ShapeOf(pv).HasReplaced(c.Entry.Origin) {
			list[i].State = Replaced
		}
	}
}

// withoutRedundant leaves out the standby copies whose source is at hand, unless the rule names one.
func (r Rule) withoutRedundant(all []Copy) []Copy {
	return filter(all, func(standby Copy) bool {
		source := sourceOf(all, standby)
		if source < 0 || standby.Entry.ID == r.Entry {
			return true
		}
		isAtHand := r.mayTake(all[source]) || all[source].isSetAside()
		return !isAtHand
	})
}

// abandonedBy returns the last events of the diverged copies that a standby has set aside for its current copy. The
// disk of the volume has gone back, so the current copy has an earlier stamp until the next event, but later writes.
func abandonedBy(standby Copy, list []Copy) (events []descent.Position) {
	if standby.Kind != Standby {
		return nil
	}
	for _, c := range list {
		isOfPair := c.Node == standby.Node && c.Entry.CopyOf == standby.Entry.CopyOf
		if isOfPair && c.Entry.Diverged && !standby.Stamp().Contains(c.Stamp().Last()) {
			events = append(events, c.Stamp().Last())
		}
	}
	return events
}

// isPastBranchOf reports whether a standby copy was sent after its volume had lost the history of another copy.
func (c Copy) isPastBranchOf(other Copy) bool {
	isTrusted := c.State != Unconfirmed
	return isTrusted && other.Kind != Directory && slices.ContainsFunc(c.abandoned, other.Stamp().Contains)
}

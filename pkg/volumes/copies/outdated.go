package copies

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// markOutdatedStandbys marks the standby copies of data that a person has replaced, if their source cannot
// show that because its node is dead. A copy that the replacement has passed over keeps its state, and so
// does a copy of the data that it has brought back.
func (f Facts) markOutdatedStandbys(list []Copy) {
	for i, c := range list {
		pv := f.Volumes[c.Volume]
		if pv == nil || !c.Entry.IsStandby() || c.State != Usable || sourceOf(list, c) >= 0 {
			continue
		}
		now := volumedir.ShapeOf(pv)
		isStillWanted := slices.Contains(now.Lacks(), c.Entry.ID) || c.Entry.CopyOf == now.Undeleted()
		if c.Entry.Shape.Replaced().Before(now.Replaced()) && !isStillWanted {
			list[i].State = Replaced
		}
	}
}

package copies

import (
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func (f Facts) standbysOf(name string, node Node) (list []Copy) {
	for _, d := range node.Standbys {
		c := Copy{Kind: Standby, State: Usable, Claim: d.Claim, Time: f.notAfterNow(d.DataTime()), Bytes: d.Bytes, Node: name, Entry: d, Lacks: d.Shape.Lacks()}
		c.Identity = IdentityOf(volumedir.VolumeOf(d.Directory), d.Shape)
		list = append(list, c)
	}
	return list
}

// isSourceOf reports whether a copy is the directory from which a standby copy was made, wherever its
// node keeps that now. It then has all that the other one has.
func (c Copy) isSourceOf(other Copy) bool {
	return c.subvolume != "" && c.subvolume == other.Entry.CopyOf && c.Node == other.Entry.Shape.Node
}

// sourceOf returns the index of the source of a standby copy, or -1. One that has diverged has none.
func sourceOf(list []Copy, standby Copy) int {
	if !standby.Entry.IsStandby() || standby.Entry.Diverged {
		return -1
	}
	return slices.IndexFunc(list, func(c Copy) bool { return c.isSourceOf(standby) })
}

// rankStandbys puts each standby copy behind its source, whose time can be that of its last write. If a
// person has replaced the source, its copy is not wanted either.
func rankStandbys(list []Copy) {
	for i, standby := range list {
		source := sourceOf(list, standby)
		if source < 0 || standby.State != Usable {
			continue
		}
		if !list[source].Time.After(standby.Time) {
			list[source].Time = standby.Time.Add(time.Nanosecond)
		}
		if list[source].isSetAside() {
			list[i].State = list[source].State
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

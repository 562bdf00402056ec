package copies

import (
	"cmp"
	"slices"
)

// snapshotName returns the name under which a person has saved the snapshot of a backup, on whichever server.
func (c Copy) snapshotName() string { return cmp.Or(c.Backup.Original, c.Backup.Set) }

// IsIn reports whether a backup belongs to a snapshot, or to its copy on another server.
func (c Copy) IsIn(snapshot string) bool {
	return c.Backup.Set == snapshot || c.snapshotName() == snapshot
}

// oneSetOf returns the backups of one server from those that several have of a snapshot, because only those are of
// one moment. It takes the set with the most usable backups, and prefers the named one.
func oneSetOf(backups []Copy, named string) []Copy {
	usable := map[string]int{}
	for _, c := range backups {
		if c.State == Usable {
			usable[c.Backup.Set]++
		}
	}
	best := slices.MaxFunc(backups, func(a, b Copy) int { return cmp.Compare(usable[a.Backup.Set], usable[b.Backup.Set]) }).Backup.Set
	hasNamed := slices.ContainsFunc(backups, func(c Copy) bool { return c.Backup.Set == named })
	if hasNamed && usable[named] == usable[best] {
		best = named
	}
	return filter(backups, func(c Copy) bool { return c.Backup.Set == best })
}

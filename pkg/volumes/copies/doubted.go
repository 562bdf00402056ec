package copies

import (
	"slices"
)

// doubted returns a backup of each damaged repository that the rule would prefer to the taken copy, if that
// repository were intact. The newest comes first.
func (r Rule) doubted(all []Copy, taken Copy) (list []Copy) {
	seen := map[string]bool{}
	for _, c := range filter(all, isIn(Backup, Damaged)) {
		name := c.Backup.Repository.Name
		if seen[name] || c.Backup.Repository.Missing() {
			continue
		}
		seen[name] = true
		repaired := slices.Clone(all)
		for i, other := range repaired {
			if other.State == Damaged && other.Backup.Repository.Name == name {
				repaired[i].State = Usable
			}
		}
		choice, err := r.choose(repaired)
		if err == nil && !choice.Taken.same(taken) {
			list = append(list, choice.Taken)
		}
	}
	return list
}

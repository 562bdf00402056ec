package repository

// HasDataOf reports whether the repository has backups of the data that a claim has in a PersistentVolume. That data
// keeps its origin when an undelete or a restore brings it back in another PersistentVolume.
func (r Record) HasDataOf(claim, volume, origin string) bool {
	isEarlierVolume := r.Claim == claim && r.Origin() == origin
	return r.Volume == volume || isEarlierVolume
}

// Lineages groups the PersistentVolumes that have had the same data of a claim, as HasDataOf defines it. Each entry
// leads to another volume of the group, and the last volume names the group.
type Lineages map[string]string

// LineagesOf returns the groups of the volumes of some repositories.
func LineagesOf(records []Record) Lineages {
	type data struct{ claim, origin string }
	lineages := Lineages{}
	first := map[data]Record{}
	for _, r := range records {
		other, found := first[data{r.Claim, r.Origin()}]
		switch {
		case !found:
			first[data{r.Claim, r.Origin()}] = r
		case lineages.Of(r) != lineages.Of(other):
			lineages[lineages.Of(r)] = lineages.Of(other)
		}
	}
	return lineages
}

// Of returns the name of the group of a repository.
func (l Lineages) Of(r Record) string {
	volume := r.Volume
	for l[volume] != "" {
		volume = l[volume]
	}
	return volume
}

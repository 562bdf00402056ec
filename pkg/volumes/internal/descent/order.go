package descent

// Kind says which writes a copy may contain beyond its stamp. Of two copies with the same stamp, the copy with the
// higher kind is newer.
type Kind int

// The kinds.
const (
	Backup    Kind = iota + 1
	Source         // of a move or conversion, which kelp has compared with its target
	Standby        // contains some of the writes before the next event of its volume
	Directory      // pods may have written to it at any later time
)

// Copy is what the order and the rule for deletion need to know about a copy.
type Copy struct {
	Kind  Kind
	Stamp Stamp
	// Diverged is set for a copy with writes that its volume is known to lack, so no other copy is newer.
	Diverged bool
	// Sequence is the place of a backup in the order that the leader has recorded. A later backup has a higher
	// value. It replaces the stamp of a backup that no disk has recorded, unless that backup is Held.
	Sequence int
	Held     bool

	// Bytes is the size of a backup. Shrunk is set if it lacks most of the data of an earlier backup.
	Bytes   int64
	Shrunk  bool
	Damaged bool
	// NotConsistent is set for a backup whose freeze has failed.
	NotConsistent bool
	// Released is set if a person has let the copy go.
	Released bool
}

// IsNewer reports whether copy a descends from copy b. If neither is newer, they have diverged.
func IsNewer(a, b Copy) bool {
	if !b.Stamp.IsRecorded() {
		return a.Kind == Backup && b.Kind == Backup && !b.Held && a.Sequence > b.Sequence
	}
	if !a.Stamp.IsRecorded() && b.Kind != Backup {
		return false // the disk has not counted that backup, so its later copies have an earlier stamp
	}
	isSameEvent := a.Stamp.Last() == b.Stamp.Last()
	isLaterKind := isSameEvent && a.Kind > b.Kind
	return b.Kind != Directory && !b.Diverged && (isLaterKind || a.Stamp.Extends(b.Stamp))
}

// Sort moves each element in front of the elements that it follows. Otherwise the list keeps its order, which is
// how dates propose one of two diverged copies.
func Sort[T any](list []T, follows func(a, b *T) bool) {
	sorted := make([]T, 0, len(list))
	seen := make([]bool, len(list))
	var place func(i int)
	place = func(i int) {
		if seen[i] {
			return
		}
		seen[i] = true
		for j := range list {
			if !seen[j] && follows(&list[j], &list[i]) {
				place(j)
			}
		}
		sorted = append(sorted, list[i])
	}
	for i := range list {
		place(i)
	}
	copy(list, sorted)
}

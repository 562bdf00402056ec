package copies

import "time"

// Preference is the decision of a user between the copy that a command takes by default and the newest.
type Preference string

// The preferences. Without one, a terminal asks.
const (
	PreferNewest Preference = "newest"
	PreferBackup Preference = "backup"
	PreferTrash  Preference = "trash"
)

// Rule says which copy a command takes. These are its cases without a preference:
//
//	Wants   with      takes                             if there is none
//	""                the newest usable copy            a damaged backup, else ErrNoCopy
//	Backup            the newest usable backup          a damaged backup, else an error
//	Backup  Before    the same, up to that time         a damaged backup, else an error
//	Backup  Snapshot  the backup in that snapshot       an error
//	Backup  OrNewest  one of these three, if undamaged  as in the first row
//	Trash             the last entry of the trash       an error
//	Trash   Entry     that entry or standby copy        an error
//
// Only the fourth row takes a backup that is not consistent, and not with RollsBack. If another row finds nothing
// else, it returns a NotConsistentError.
//
// A preference changes them:
//
//	Prefer        in the rows of  takes
//	PreferNewest  Backup, Trash   the newest usable copy, if the wanted one is older or damaged;
//	                              also if that is missing, unless Snapshot or Entry names it
//	PreferBackup  ""              what the second row takes
//	PreferBackup  OrNewest        another usable backup before a copy of another kind
//
// In the other rows, a preference only saves the question on a terminal. Of, Into and Without limit the
// copies that count. KeepsOn applies last, and not with PreferNewest.
type Rule struct {
	// Wants is Backup, Trash, or "" for the newest copy.
	Wants  Kind
	Prefer Preference
	// Of limits the choice to one volume. Without it, the wanted copy says which volume is meant.
	Of Identity
	// Snapshot is the set of the wanted backup. Without it, that is the newest one up to Before, if that
	// is set.
	Snapshot string
	Before   time.Time
	// Among has the IDs of the backups that existed at Before. If it is nil, their dates must tell.
	Among []string
	// Entry is the ID of the wanted entry. Without it, that is the last one that went to the trash.
	Entry string
	// OrNewest takes the newest copy if the wanted one does not exist or is damaged.
	OrNewest bool
	// RollsBack is set if Snapshot is that of a restored cluster, so that no person has chosen it for this volume.
	RollsBack bool

	// Into is the PersistentVolume that gets the data, or "" if it can have any name. A directory can
	// only become the volume whose name it has.
	Into string
	// KeepsOn is a node on which such a directory is taken in place of a backup.
	KeepsOn string
	// Without is a node whose disks count as lost.
	Without string
}

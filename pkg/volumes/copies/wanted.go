package copies

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

var (
	errNoBackup = errors.New("it has no backup")
	errNoEntry  = errors.New("the trash has no data of it")
	// errUnreachableBackup is followed by the place of the backup.
	errUnreachableBackup = errors.New("its backup is")
)

// ambiguous is an error that offers the flags among which the user must choose.
type ambiguous struct {
	reason  string
	choices []string
}

func (a ambiguous) Error() string {
	return a.reason + "; choose one:\n" + strings.Join(a.choices, "\n")
}

// wantedBackup returns the backup of the rule. A damaged one is the last resort.
func (r Rule) wantedBackup(all []Copy) (Copy, error) {
	backups := filter(all, func(c Copy) bool {
		ofVolume := r.Of.Origin == "" || c.IsOf(r.Of)
		return c.Kind == Backup && ofVolume && r.isInTime(c)
	})
	backups, err := InSnapshot(backups, r.Snapshot)
	if err != nil {
		return Copy{}, err
	}
	for _, state := range []State{Usable, Damaged} {
		if c, found := first(backups, isIn(Backup, state)); found {
			return c, nil
		}
	}
	if c, found := first(backups, isIn(Backup, NotConsistent)); found {
		return r.takeNotConsistent(c)
	}
	at := backups[0].Backup.Repository.Location
	if backups[0].State == Gone {
		return Copy{}, fmt.Errorf("%w in %s on server %s, which %w", errUnreachableBackup, at.Path, at.Server, job.ErrGone)
	}
	if at.Server != r.Without {
		return Copy{}, fmt.Errorf("%w on server %s, which does not respond", errUnreachableBackup, at.Server)
	}
	return Copy{}, fmt.Errorf("%w on %s itself", errUnreachableBackup, at.Server)
}

func (r Rule) isInTime(backup Copy) bool {
	if r.Among != nil {
		return slices.Contains(r.Among, backup.Backup.ID)
	}
	return r.Before.IsZero() || !backup.Time.After(r.Before)
}

// InSnapshot returns the backups that belong to a snapshot, or all without a name. It returns an error if
// there are none, or if they are of several volumes. The name can be the unique beginning of one.
func InSnapshot(backups []Copy, snapshot string) ([]Copy, error) {
	if len(backups) == 0 {
		return nil, errNoBackup
	}
	if snapshot == "" {
		return backups, checkOneVolume(backups)
	}
	short := func(name string) string {
		name, _, _ = strings.Cut(name, ".snapshot")
		return name
	}
	if named, found := first(backups, func(c Copy) bool { return short(c.Backup.Set) == short(snapshot) }); found {
		return oneSetOf(backups, named), nil
	}
	if twin, found := first(backups, func(c Copy) bool { return c.IsIn(short(snapshot)) }); found {
		return oneSetOf(backups, twin), nil
	}
	found := filter(backups, func(c Copy) bool {
		return strings.HasPrefix(c.Backup.Set, snapshot+"-") || strings.HasPrefix(c.Backup.Original, snapshot+"-")
	})
	if len(found) == 0 {
		return nil, fmt.Errorf("snapshot %s has no backup of it: kelp volume list %s shows those that have one", snapshot, backups[0].Claim)
	}
	if slices.ContainsFunc(found, func(c Copy) bool { return c.snapshotName() != found[0].snapshotName() }) {
		return nil, fmt.Errorf("%s is only the beginning of a name: use a full one, such as %s", snapshot, found[0].Backup.Set)
	}
	return oneSetOf(backups, found[0]), nil
}

// checkOneVolume returns an error that offers the newest backup of each volume, if there are several. It prefers
// consistent backups.
func checkOneVolume(backups []Copy) error {
	var choices []string
	seen := map[string]bool{}
	consistent := filter(backups, func(c Copy) bool { return c.State != NotConsistent })
	for _, c := range slices.Concat(consistent, backups) {
		if seen[c.Origin] {
			continue
		}
		seen[c.Origin] = true
		choice := fmt.Sprintf("--snapshot %s: %s of volume %s, backed up at %s",
			c.Backup.Set, printable.Size(c.Bytes), c.Volume, c.Time.UTC().Format(time.RFC3339))
		if c.State == NotConsistent {
			choice += ", not consistent"
		}
		choices = append(choices, choice)
	}
	if len(choices) == 1 {
		return nil
	}
	return ambiguous{fmt.Sprintf("the name is ambiguous, because %d claims have had it", len(choices)), choices}
}

// wantedEntry returns the entry of the rule. Without an ID, it is the last one that went to the trash, so
// that a second undelete undoes the first.
func (r Rule) wantedEntry(all []Copy) (Copy, error) {
	entries := filter(all, func(c Copy) bool { return c.Kind == Trash && c.State != Unreachable })
	if r.Entry != "" {
		if c, found := first(all, func(c Copy) bool { return c.Entry.ID == r.Entry && c.State != Unreachable }); found {
			return c, nil
		}
		return Copy{}, fmt.Errorf("%w with the ID %q: kelp volume list --deleted shows the IDs", errNoEntry, r.Entry)
	}
	if len(entries) == 0 {
		return Copy{}, fmt.Errorf("%w: data leaves the trash when it is undeleted, when it expires or the disk fills up", errNoEntry)
	}
	entries = filter(entries, func(c Copy) bool { return !c.Entry.Undated })
	if len(entries) == 0 {
		return Copy{}, fmt.Errorf("%w that kelp takes without --id", errNoEntry)
	}
	slices.SortStableFunc(entries, func(a, b Copy) int { return a.Entry.Deleted.Compare(b.Entry.Deleted) })
	last := entries[len(entries)-1]
	if last.State != Unconfirmed || isUndisputed(last.Node, entries) {
		return last, nil
	}
	var choices []string
	for _, c := range entries {
		choices = append(choices, job.Reason(fmt.Sprintf("--id %s: %s at %s on node %s", c.Entry.ID, c.Entry.Reason, c.Entry.Deleted.UTC().Format(time.RFC3339), c.Node)))
	}
	return Copy{}, ambiguous{"several nodes have data of it in their trash", choices}
}

// isUndisputed reports whether the last entry of each other node is the source of a move.
func isUndisputed(node string, oldestFirst []Copy) bool {
	last := map[string]volumedir.Reason{} // by node
	for _, c := range oldestFirst {
		last[c.Node] = c.Entry.Reason
	}
	for other, reason := range last {
		if other != node && reason != volumedir.VolumeMoved {
			return false
		}
	}
	return true
}

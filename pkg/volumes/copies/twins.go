package copies

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
)

// snapshotName returns the name under which a person has saved the snapshot of a backup, on whichever server.
func (c Copy) snapshotName() string { return cmp.Or(c.Backup.Original, c.Backup.Set) }

// IsIn reports whether a backup belongs to a snapshot, or to its copy on another server.
func (c Copy) IsIn(snapshot string) bool {
	return c.Backup.Set == snapshot || c.snapshotName() == snapshot
}

// oneSetOf returns the backups that one server has of the snapshot of a named set, because only those are of one moment.
// It takes the set with the most usable backups, and prefers the named one.
func oneSetOf(backups []Copy, named Copy) []Copy {
	backups = filter(backups, func(c Copy) bool { return c.snapshotName() == named.snapshotName() })
	usable := map[string]int{}
	for _, c := range backups {
		if c.State == Usable {
			usable[c.Backup.Set]++
		}
	}
	best := named.Backup.Set
	for _, c := range backups {
		if usable[c.Backup.Set] > usable[best] {
			best = c.Backup.Set
		}
	}
	return filter(backups, func(c Copy) bool { return c.Backup.Set == best })
}

// MarkAway returns the copies with the state Unreachable for each backup that a recovery need not wait for, although
// its server does not respond: a person has declared that server lost, or another server has the same snapshot.
func MarkAway(all []Copy) []Copy {
	marked := slices.Clone(all)
	for i, c := range all {
		if c.Kind != Backup || c.silence == nil || c.State == Gone {
			continue
		}
		hasTwin := slices.ContainsFunc(all, func(other Copy) bool {
			isAtHand := other.Kind == Backup && other.State == Usable && other.silence == nil
			return isAtHand && other.Claim == c.Claim && other.snapshotName() == c.snapshotName()
		})
		if hasTwin || c.onLostServer {
			marked[i].State = Unreachable
		}
	}
	return marked
}

// checkServerResponds returns ErrAwaitsNode for a backup whose server is down. That may end soon, so only a person
// decides to take older data instead.
func checkServerResponds(taken Copy, all []Copy) error {
	if taken.Kind != Backup || !errors.Is(taken.silence, job.ErrUnreachable) {
		return nil
	}
	err := fmt.Errorf("server %s %w in the backup %s, and does not respond: bring it back", taken.Node, ErrAwaitsNode, taken.Backup.Set)
	older, found := first(all, func(c Copy) bool {
		return c.Kind == Backup && c.State == Usable && c.silence == nil && c.IsOf(taken.Identity)
	})
	if found {
		return fmt.Errorf("%w, or take %s", err, older.Offer())
	}
	return err
}

package volumelist

import (
	"context"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// Caveats returns a sentence for each backup in the sets that is not consistent. Without sets, it
// covers all backups.
func (c Lister) Caveats(ctx context.Context, sets ...string) (list []string, err error) {
	all, err := c.Repositories.List(ctx)
	for _, b := range repository.BackupsOf(all, func(repository.Record) bool { return true }) {
		wanted := len(sets) == 0 || slices.Contains(sets, b.Set)
		if wanted && b.Caveat() != "" {
			list = append(list, fmt.Sprintf("the backup of %s in %s is %s", b.Repository.Claim, b.Set, b.Caveat()))
		}
	}
	return list, err
}

// Caveat returns why the files of the last backup may not fit together, or "".
func (s Status) Caveat() string {
	if s.Last == nil {
		return ""
	}
	return s.Last.Caveat()
}

// FreezeFailed reports whether the last backup is not consistent although no pod has opted out.
func (s Status) FreezeFailed() bool { return s.Last != nil && s.Last.FreezeFailed() && !s.Excluded }

// Omissions returns a sentence for each claim of a namespace, or of all, that backups leave out although
// it is not excluded.
func (c Lister) Omissions(ctx context.Context, namespace string) (list []string, err error) {
	all, err := c.Bound(ctx)
	for _, v := range all {
		selected := namespace == "" || v.Claim.Namespace == namespace
		if reason := v.Omitted(); reason != "" && v.Wanted() && selected {
			list = append(list, fmt.Sprintf("claim %s is not backed up: %s", v.Name(), reason))
		}
	}
	return list, err
}

// CheckIncluded returns an error if the list has a claim as one that kelp does not back up.
func CheckIncluded(list []Status, claim string) error {
	for _, s := range list {
		if s.Claim == claim && s.Omitted != "" {
			return fmt.Errorf("claim %s is not backed up: %s", claim, s.Omitted)
		}
	}
	return nil
}

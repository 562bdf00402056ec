package operation

import (
	"context"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Undated names the copies that a transfer keeps, because dates cannot show that it has taken the newest.
type Undated struct {
	Backups []string `json:"backups,omitempty"`
	// Entries has the IDs of standby copies and of entries in the trash, by node.
	Entries map[string][]string `json:"entries,omitempty"`
}

func undatedOf(choice copies.Choice) (u Undated) {
	for _, c := range choice.Undated {
		if c.Kind == copies.Backup {
			u.Backups = append(u.Backups, c.Backup.ID)
			continue
		}
		if u.Entries == nil {
			u.Entries = map[string][]string{}
		}
		u.Entries[c.Node] = append(u.Entries[c.Node], c.Entry.ID)
	}
	return u
}

func (u Undated) hasEntry(id string) bool {
	for _, ids := range u.Entries {
		if slices.Contains(ids, id) {
			return true
		}
	}
	return false
}

// WillKeep reports whether a transfer or its cleanup has yet to tell a node that an entry must stay.
func (s Store) WillKeep(ctx context.Context, e volumedir.Entry) (bool, error) {
	op, err := s.Get(ctx, TransferName(e.Claim)) // first, because it stores its cleanups before it ends
	if err != nil {
		return false, err
	}
	if op.Active() && op.Transfer != nil && op.Transfer.Undated.hasEntry(e.ID) {
		return true, nil
	}
	all, err := s.Cleanups(ctx)
	return slices.ContainsFunc(all, func(c Cleanup) bool { return c.Transfer.Undated.hasEntry(e.ID) }), err
}

// ClaimsToKeep returns the claims with an entry for which WillKeep is true.
func (s Store) ClaimsToKeep(ctx context.Context) (claims []string, _ error) {
	operations, err := s.List(ctx) // first, as in WillKeep
	if err != nil {
		return nil, err
	}
	for _, op := range operations {
		if op.Active() && op.Transfer != nil && len(op.Transfer.Undated.Entries) > 0 {
			claims = append(claims, op.Transfer.Claim)
		}
	}
	cleanups, err := s.Cleanups(ctx)
	for _, c := range cleanups {
		if len(c.Transfer.Undated.Entries) > 0 {
			claims = append(claims, c.Transfer.Claim)
		}
	}
	return claims, err
}

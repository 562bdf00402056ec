package leader

import (
	"context"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// listFates returns the copies of a kind as kelp volume list shows them. A node limits the result to its copies.
func (s *site) listFates(ctx context.Context, kind copies.Kind, node string) (listed []volumelist.Copy) {
	for _, claim := range sequenceClaims {
		all, _, err := volumelist.For(s.InEpoch(s.epoch)).Copies(ctx, claim)
		must(s.t, err)
		for _, c := range all {
			if c.Kind == kind && (node == "" || c.Node == node) {
				listed = append(listed, c)
			}
		}
	}
	return listed
}

// describeFates returns a line for each copy of a claim.
func (s *site) describeFates(claim string) (text string) {
	all, _, err := volumelist.For(s.InEpoch(s.epoch)).Copies(s.t.Context(), claim)
	must(s.t, err)
	for _, c := range all {
		text += fmt.Sprintf("\n%s %s%s on %s, of %s, has the fate %+v %s", c.Kind, c.Set, c.Entry, c.Node, c.Volume, c.Fate, c.Caveat())
	}
	return text
}

// checkFates requires that what the list has said has happened: a copy that only time has kept is gone, and every
// other copy is still there.
func (s *site) checkFates(after []foundCopy) violation {
	records, err := s.Repositories.List(s.t.Context())
	must(s.t, err)
	var backups []string
	for _, r := range records {
		backups = append(backups, r.BackupIDs()...)
	}
	for _, c := range s.listedFates {
		exists := slices.Contains(backups, c.ID)
		if c.Kind == copies.Trash {
			exists = slices.ContainsFunc(after, func(found foundCopy) bool { return found.name == c.Entry && found.node == c.Node })
		}
		// Each directory has its own sweep. After the first, an entry in another can be the last of a deleted claim.
		hasBecomeLast := c.Reason == volumedir.VolumeMoved && slices.ContainsFunc(after, func(found foundCopy) bool {
			return found.name == c.Entry && found.reason == volumedir.ClaimDeleted
		})
		details := fmt.Sprintf("%s %s%s of %s has the fate %+v", c.Kind, c.Set, c.Entry, c.Claim, c.Fate)
		switch {
		case c.Fate.Why.Text() == "":
			return violation{"the list gives no reason for a copy", details}
		case exists && c.Fate.IsDispensable() && !hasBecomeLast:
			return violation{"a copy has stayed although the list said that it expires", details + s.describeFates(c.Claim)}
		case !exists && !c.Fate.IsDispensable():
			return violation{"a copy has gone although the list said that it stays", details}
		}
	}
	return violation{}
}

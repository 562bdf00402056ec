package volumes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// AcceptedDocument has the former volumes of claims that a person has let go.
const AcceptedDocument = "volumes/accepted"

// keepAcceptance is how long an acceptance outlasts the data of a volume without backups. It covers a node that was
// off for two months, because the trash does not age then.
const keepAcceptance = 3 * copies.KeepFormer

// accepted is the content of AcceptedDocument.
type accepted struct {
	Volumes []copies.Acceptance `json:"volumes,omitempty"`
}

// AcceptFormer ends the reports of former volumes, and lets their copies expire as usual.
func (c *Client) AcceptFormer(ctx context.Context, formers []copies.Former) error {
	var added []copies.Acceptance
	keptBackup := false
	for _, former := range formers {
		added = append(added, former.Acceptance())
		keptBackup = keptBackup || former.Kept && former.LastBackup.Kind != ""
	}
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return err
	}
	if err := c.addAccepted(ctx, all, added); err != nil || !keptBackup {
		return err
	}
	return c.Operations.Submit(ctx, operation.New(operation.Prune))
}

// acceptPurged lets the backups of deleted volumes go, after a person has purged their entries of the trash.
func (c *Client) acceptPurged(ctx context.Context, purged []Deleted) error {
	purged = slices.DeleteFunc(slices.Clone(purged), func(d Deleted) bool { return d.Reason != volumedir.ClaimDeleted })
	if len(purged) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout) // the disk of the datastore may be full
	defer cancel()
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return err
	}
	var added []copies.Acceptance
	for _, d := range purged {
		origin := d.Shape.FirstName(volumedir.VolumeOf(d.Directory))
		backups := repository.BackupsOf(all, func(r repository.Record) bool { return r.Claim == d.Claim && r.Origin() == origin })
		// A node is trusted only about the volumes that it has had.
		if len(backups) > 0 && slices.Contains(backups[0].Repository.Shape.Nodes(), d.Node) {
			added = append(added, copies.Acceptance{Claim: d.Claim, Origin: origin, Until: backups[0].Time})
		}
	}
	return c.addAccepted(ctx, all, added)
}

// addAccepted stores acceptances, and removes those whose copies have expired.
func (c *Client) addAccepted(ctx context.Context, all map[string]repository.Record, added []copies.Acceptance) error {
	if len(added) == 0 {
		return nil
	}
	hasBackups := map[string]bool{} // by origin
	for _, r := range all {
		if r.HasBackups() {
			hasBackups[r.Origin()] = true
		}
	}
	err := state.Update(ctx, c.Documents, AcceptedDocument, func(now *accepted) error {
		now.Volumes = slices.DeleteFunc(now.Volumes, func(a copies.Acceptance) bool {
			return !hasBackups[a.Origin] && time.Since(a.Until) > keepAcceptance
		})
		now.Volumes = append(now.Volumes, added...)
		return nil
	})
	if err != nil {
		return fmt.Errorf("record that former volumes may expire: %w", err)
	}
	return nil
}

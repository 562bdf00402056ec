package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	human "k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

var deletedListing = listing[volumes.Deleted]{
	columns: []string{"CLAIM", "ID", "NODE", "SIZE", "REASON", "AGE", "EXPIRES", "WHY"},
	wide:    []string{"DIRECTORY"},
	row: func(d volumes.Deleted) []string {
		size := "-"
		if d.Bytes >= 0 {
			size = printable.Quantity(d.Bytes)
		}
		reason := string(d.Reason)
		if d.IsUnreadable() {
			reason = "unreadable"
		}
		return []string{orDash(d.Claim), d.ID, d.Node, size, reason, human.HumanDuration(time.Since(d.Deleted)), fateTime(d.Fate), d.Fate.Why.Text(), orDash(d.Directory)}
	},
	name: func(d volumes.Deleted) string { return d.ID },
}

// fateTime says when time alone deletes a copy.
func fateTime(fate volumedir.Fate) string {
	switch {
	case fate.Kind == volumedir.Expired:
		return "now"
	case fate.Ends():
		return "in " + human.HumanDuration(fate.Left())
	case fate.Why == volumedir.WhyInSnapshot, fate.Why == volumedir.WhyInTransfer, fate.Why == volumedir.WhyLeaving:
		return "later"
	}
	return "never"
}

// trash returns what the nodes have in their trash of the claim, namespace and ID that the user named.
func (v volumeCall) trash(ctx context.Context) (retention.Trash, error) {
	wanted := func(volumes.Deleted) bool { return true }
	if namespace := v.cli.String("namespace"); namespace != "" {
		wanted = func(d volumes.Deleted) bool { return strings.HasPrefix(d.Claim, namespace+"/") }
	}
	if v.cli.NArg() > 0 {
		claim, err := v.claim()
		if err != nil {
			return retention.Trash{}, err
		}
		wanted = func(d volumes.Deleted) bool { return d.Claim == claim }
	}
	trash, err := retention.For(v.cluster).ListTrash(ctx)
	trash.Entries = slices.DeleteFunc(trash.Entries, func(d volumes.Deleted) bool {
		otherID := v.cli.IsSet("id") && d.ID != v.cli.String("id")
		return otherID || !wanted(d)
	})
	return trash, explainTimeout(err)
}

func listDeleted(ctx context.Context, v volumeCall) error {
	trash, err := v.trash(ctx)
	if err != nil {
		return err
	}
	for _, unknown := range trash.Unknown {
		v.warn("warning: " + unknown.Error())
	}
	return deletedListing.print(v.cli.App.Writer, given(v.cli, "output"), trash.Entries)
}

func undeleteVolume(ctx context.Context, v volumeCall) error {
	claim, to, err := v.claimAndCopy()
	if err != nil {
		return err
	}
	prefer, err := preference(v.cli, copies.PreferTrash)
	if err != nil {
		return err
	}
	r := planning.UndeleteRequest{Claim: claim, To: to, ID: v.cli.String("id"), Prefer: prefer, Questions: volumeQuestions(v.cli, v.config)}
	result := planning.For(v.cluster).Undelete(ctx, r, progressTo(v.cli.App.ErrWriter))
	if result.Err != nil {
		return fmt.Errorf("undelete %s: %w", claim, result.Err)
	}
	v.printRecovered(result)
	return nil
}

func purgeVolumes(ctx context.Context, v volumeCall) error {
	if v.cli.IsSet("namespace") && v.cli.String("namespace") == "" {
		return errors.New("the namespace is empty") // an unset variable must not widen a deletion
	}
	trash, err := v.trash(ctx)
	if err != nil {
		return err
	}
	unknown := errors.Join(trash.Unknown...)
	selective := v.cli.NArg() > 0 || v.cli.IsSet("id") || v.cli.IsSet("namespace")
	spared := v.spareLastCopies(&trash)
	switch {
	case len(trash.Entries) > 0:
	case unknown != nil, spared:
		return unknown
	case selective:
		v.printf("Nothing in the trash matches. kelp volume list --deleted shows its claims and IDs.")
		return nil
	default:
		v.printf("The trash is empty.")
		return nil
	}
	if err := checkMayPurge(v.cli); err != nil {
		return err
	}
	var table strings.Builder
	if err := deletedListing.print(&table, "table", trash.Entries); err != nil {
		return err
	}
	question := "This deletes the data above for good. It also lets the backups of deleted claims in this list expire with their snapshots."
	if err := confirm(v.cli, table.String()+question); err != nil {
		return err
	}
	if err := retention.For(v.cluster).Purge(ctx, trash.Entries); err != nil {
		return errors.Join(err, unknown)
	}
	for _, d := range trash.Entries {
		v.printf("Deleted %s of %s on node %s.", d.ID, orDash(d.Claim), d.Node)
	}
	return unknown
}

// checkMayPurge returns an error if a purge would delete data that nobody has named or confirmed.
func checkMayPurge(c *cli.Context) error {
	if c.NArg() > 0 || c.IsSet("id") || c.Bool("yes") || asks(c) {
		return nil
	}
	return hint.New("a purge without a claim needs a confirmation, and there is no terminal",
		"kelp volume list --deleted shows what it would delete; name a claim or an --id, or pass --yes")
}

// spareLastCopies removes the entries that do not expire from what a purge deletes, unless the user has named their
// claim or their ID. It reports whether there are any.
func (v volumeCall) spareLastCopies(trash *retention.Trash) (spared bool) {
	if v.cli.NArg() > 0 || v.cli.IsSet("id") {
		return false
	}
	var purged []volumes.Deleted
	for _, d := range trash.Entries {
		if d.Fate.Ends() {
			purged = append(purged, d)
			continue
		}
		spared = true
		v.printf("Keeping %s of %s on node %s, because %s. To delete it for good: kelp volume purge --id %[1]s",
			d.ID, orDash(d.Claim), d.Node, d.Fate.Why.Text())
	}
	trash.Entries = purged
	return spared
}

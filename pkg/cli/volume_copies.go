package cli

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

var copyListing = listing[volumelist.Copy]{
	columns: []string{"NAME", "KIND", "DATA FROM", "AGE", "SIZE", "NODE", "METHOD", "NOTE", "EXPIRES", "WHY"},
	wide:    []string{"RESTIC ID", "REPOSITORY", "VOLUME", "ORIGIN"},
	name:    func(c volumelist.Copy) string { return cmp.Or(c.Set, c.Entry, c.Volume) },
}

// copyRow returns the cells of a copy. Current is the origin of the newest one.
func copyRow(c volumelist.Copy, current string) []string {
	at := c.Time.UTC().Format(time.RFC3339)
	age := ageAt(time.Now(), c.Time)
	switch {
	case c.State == copies.InUse:
		at = "now"
		age = "-"
	case c.Kind == copies.Directory && c.State == copies.Unreachable, c.Time.IsZero():
		at = "unknown"
		age = "-"
	}
	size := "-"
	if c.Bytes >= 0 {
		size = printable.Quantity(c.Bytes)
	}
	return []string{
		copyListing.name(c), string(c.Kind), at, age, size, orDash(c.Node), orDash(c.Method), copyNote(c, current),
		fateTime(c.Fate), c.Fate.Why.Text(),
		orDash(c.ID[:min(len(c.ID), 8)]), orDash(c.Repository.Path), c.Volume, c.Origin,
	}
}

// copyNote returns what the user must know about one copy.
func copyNote(c volumelist.Copy, current string) string {
	var notes []string
	add := func(applies bool, text string) {
		if applies {
			notes = append(notes, text)
		}
	}
	add(c.State == copies.InUse, "in use")
	add(c.Kind == copies.Directory && c.State == copies.Usable, "no PersistentVolume refers to it")
	add(c.Reason == volumedir.ClaimDeleted, "deleted")
	add(c.Reason == volumedir.VolumeMoved, "source of a move")
	add(c.Reason == volumedir.Converted, "from before the conversion to a subvolume")
	add(c.Reason == volumedir.StandbyEnded, "former standby copy")
	add(c.Reason == volumedir.NodeLost || c.Diverged, "diverged")
	add(c.Warning != "", c.Warning)
	add(c.Caveat() != "", c.Caveat())
	add(c.BeforeLoss, "last full backup")
	add(c.Origin != current, "of another volume")
	return orDash(strings.Join(notes, "; "))
}

// listCopiesOfClaim prints the copies of a claim. Scripts expect only backups unless they ask for all.
func listCopiesOfClaim(ctx context.Context, v volumeCall) error {
	claim, err := v.claim()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*(requestTimeout+measureTimeout))
	defer cancel()
	format := given(v.cli, "output")
	var list []volumelist.Copy
	var unasked []error
	if isTable(format) || v.cli.Bool("all") {
		list, unasked, err = volumelist.For(v.cluster).Copies(ctx, claim)
	} else {
		list, err = volumelist.For(v.cluster).Backups(ctx, claim)
	}
	if err != nil {
		return explainTimeout(err)
	}
	for _, err := range unasked {
		v.warn("warning: " + err.Error())
	}
	table := copyListing
	table.row = func(c volumelist.Copy) []string { return copyRow(c, list[0].Origin) }
	return table.print(v.cli.App.Writer, format, list)
}

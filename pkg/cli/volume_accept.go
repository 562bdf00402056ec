package cli

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

func acceptLoss(ctx context.Context, v volumeCall) error {
	claim, err := v.claim()
	if err != nil {
		return err
	}
	found, err := v.cluster.FindCopies(ctx, volumes.Search{Claim: claim, OnlyTrash: true})
	if err != nil {
		return explainTimeout(err)
	}
	for _, silent := range found.Silent() {
		v.warn("warning: " + silent.Error())
	}
	formers := found.FormerVolumes()[claim]
	pending := found.Pending(claim)
	if err := confirm(v.cli, describeAcceptance(claim, formers, pending != nil)); err != nil {
		return err
	}
	if len(formers) > 0 {
		if err := v.cluster.AcceptFormer(ctx, formers); err != nil {
			return err
		}
		v.printf("The former data of %s expires as usual.", claim)
	}
	if pending != nil {
		if err := v.cluster.StartEmpty(ctx, pending); err != nil {
			return err
		}
		v.printf("Claim %s starts with an empty volume.", claim)
	}
	err = v.cluster.AcceptLoss(ctx, claim)
	if errors.Is(err, volumes.ErrNoLoss) && (len(formers) > 0 || pending != nil) {
		return nil
	}
	if err != nil {
		return err
	}
	v.printf("The earlier backups of %s expire as usual.", claim)
	return nil
}

// describeAcceptance says what follows from kelp volume accept.
func describeAcceptance(claim string, formers []copies.Former, isPending bool) string {
	lines := []string{"This lets retention delete the last full backup of " + claim + ", and any backup with writes that are missing from the volume."}
	for _, former := range formers {
		if former.Kind != copies.Directory || former.IsLeaving() {
			lines = append(lines, "It also lets kelp delete "+former.String()+". If that data has already expired, kelp deletes it at once.")
		}
	}
	if isPending {
		lines = append(lines, "The claim gets an empty volume.")
	}
	return strings.Join(lines, "\n")
}

// extendExpiry removes the dates of the entries that stay, because their claims were created again.
func (v volumeCall) extendExpiry(ctx context.Context, entries []volumes.Deleted) {
	if len(entries) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	found, err := v.cluster.FindCopies(ctx, volumes.Search{OnlyTrash: true, Timeout: volumes.QuickTimeout})
	if err != nil {
		return // each date remains the earliest one
	}
	formers := found.FormerVolumes()
	for i, d := range entries {
		for _, former := range formers[d.Claim] {
			if former.Entry.ID == d.ID {
				entries[i].Expires = time.Time{}
			}
		}
	}
}

package cli

import (
	"context"
	"errors"
	"strings"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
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
		if err := retention.For(v.cluster).AcceptFormer(ctx, formers); err != nil {
			return err
		}
		v.printf("The former data of %s expires as usual.", claim)
	}
	if pending != nil {
		if err := retention.For(v.cluster).StartEmpty(ctx, pending); err != nil {
			return err
		}
		v.printf("Claim %s starts with an empty volume.", claim)
	}
	err = retention.For(v.cluster).AcceptLoss(ctx, claim)
	if errors.Is(err, retention.ErrNoLoss) && (len(formers) > 0 || pending != nil) {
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

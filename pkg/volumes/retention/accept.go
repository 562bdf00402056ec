package retention

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// AcceptFormer ends the reports of former volumes, and lets their copies expire as usual.
func (c Keeper) AcceptFormer(ctx context.Context, formers []copies.Former) error {
	var added []copies.Acceptance
	keptBackup := false
	for _, former := range formers {
		added = append(added, former.Acceptance())
		keptBackup = keptBackup || former.LastBackup.Kind != ""
	}
	if err := c.addAccepted(ctx, added); err != nil || !keptBackup {
		return err
	}
	return c.Operations.Submit(ctx, operation.New(operation.Prune))
}

// StartEmpty lets a pending claim get an empty volume at once. That also ends a wait for data that only the leader
// knows of, because its node is silent.
func (c Keeper) StartEmpty(ctx context.Context, claim *corev1.PersistentVolumeClaim) error {
	if copies.StartsEmpty(claim) {
		return nil
	}
	return c.annotate(ctx, claim, copies.StartEmptyAnnotation, string(claim.UID))
}

// annotate sets an annotation of a claim, but not of a later claim with its name.
func (c Keeper) annotate(ctx context.Context, claim *corev1.PersistentVolumeClaim, key, value string) error {
	patch, err := json.Marshal(metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{UID: claim.UID, Annotations: map[string]string{key: value}}})
	if err != nil {
		return err
	}
	_, err = c.Kube.CoreV1().PersistentVolumeClaims(claim.Namespace).Patch(ctx, claim.Name, types.MergePatchType, patch, metav1.PatchOptions{})
	if err != nil {
		return fmt.Errorf("annotate claim %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	return nil
}

// acceptPurged lets the backups of deleted volumes go, after a person has purged their entries of the trash.
func (c Keeper) acceptPurged(ctx context.Context, purged []volumes.Deleted) error {
	purged = slices.DeleteFunc(slices.Clone(purged), func(d volumes.Deleted) bool { return d.Reason != volumedir.ClaimDeleted })
	if len(purged) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, volumes.ReadTimeout) // the disk of the datastore may be full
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
	return c.addAccepted(ctx, added)
}

func (c Keeper) addAccepted(ctx context.Context, added []copies.Acceptance) error {
	if len(added) == 0 {
		return nil
	}
	err := state.Update(ctx, c.Documents, volumes.AcceptedDocument, func(now *volumes.Accepted) error {
		now.Volumes = append(now.Volumes, added...)
		return nil
	})
	if err != nil {
		return fmt.Errorf("record that former volumes may expire: %w", err)
	}
	return nil
}

// ForgetSpent removes the acceptances of which a search for all claims has found no copy.
func (c Keeper) ForgetSpent(ctx context.Context, found volumes.Found) error {
	spent := copies.Spent(found.Facts, found.ByClaim)
	if len(spent) == 0 {
		return nil
	}
	return state.Update(ctx, c.Documents, volumes.AcceptedDocument, func(now *volumes.Accepted) error {
		now.Volumes = slices.DeleteFunc(now.Volumes, func(a copies.Acceptance) bool {
			return slices.ContainsFunc(spent, func(other copies.Acceptance) bool { return other.Origin == a.Origin && other.Until.Equal(a.Until) })
		})
		return nil
	})
}

// ErrNoLoss follows the backups of a claim if AcceptLoss has nothing to do.
var ErrNoLoss = errors.New("show no loss of data")

// AcceptLoss releases the backups whose data a claim lacks, together with their ancestors. That ends their reports.
func (c Keeper) AcceptLoss(ctx context.Context, claim string) error {
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return err
	}
	backups := repository.BackupsOf(all, func(r repository.Record) bool { return r.Claim == claim })
	lacked := slices.DeleteFunc(slices.Clone(backups), func(b repository.Stored) bool { return !b.BeforeLoss && !b.Diverged })
	if len(lacked) == 0 {
		return hint.Wrap(fmt.Errorf("the backups of claim %s %w", claim, ErrNoLoss), "kelp volume list shows the claims")
	}
	for _, b := range slices.Backward(backups) { // the oldest first, so that an interruption leaves the report
		leadsTo := func(last repository.Stored) bool {
			isOfSameData := b.Repository.HasDataOf(claim, last.Repository.Volume, last.Repository.Origin())
			isAncestor := isOfSameData && descent.IsNewer(last.Descent(), b.Descent())
			return isAncestor || last.ID == b.ID
		}
		if !slices.ContainsFunc(lacked, leadsTo) {
			continue
		}
		if err := c.Repositories.ChangeBackup(ctx, b, (*volumes.Backup).Release); err != nil {
			return err
		}
	}
	return c.Operations.Submit(ctx, operation.New(operation.Prune))
}

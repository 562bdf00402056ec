package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// submitUnbound restores the volumes that claims of the snapshot have got after it was saved. The
// provisioner would give them empty ones. It names a volume after the UID of its claim.
func (r recovery) submitUnbound(ctx context.Context, found volumes.Found) error {
	claims, err := r.Kube.CoreV1().PersistentVolumeClaims("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list PersistentVolumeClaims: %w", err)
	}
	var failed error
	for _, claim := range claims.Items {
		name := claim.Namespace + "/" + claim.Name
		if r.Submitted[name] || !volumes.AwaitsOwnVolume(&claim) {
			continue
		}
		volume := volumes.OwnVolumeName(claim.UID)
		rule := copies.Rule{Of: copies.Identity{Volume: volume, Origin: volume}, Into: volume}
		if r.takesOnlyBackups() {
			rule.Wants = copies.Backup
		}
		choice, err := copies.Choose(r.earlier(found.Of(name)), rule)
		if err != nil {
			continue // it has never had a volume
		}
		if err := r.submitInto(ctx, &claim, choice); err != nil {
			failed = errors.Join(failed, fmt.Errorf("restore %s: %w", name, err))
			continue
		}
		r.Submitted[name] = true
	}
	return failed
}

func (r recovery) submitInto(ctx context.Context, claim *corev1.PersistentVolumeClaim, choice copies.Choice) error {
	volume := volumes.OwnVolumeName(claim.UID)
	claim.Spec.VolumeName = volume // its pods wait from now on
	if _, err := r.Kube.CoreV1().PersistentVolumeClaims(claim.Namespace).Update(ctx, claim, metav1.UpdateOptions{}); err != nil {
		return err
	}
	t := operation.Transfer{
		Claim: choice.Taken.Claim, Volume: volume, Directory: volumedir.Name(volume, claim.Namespace, claim.Name),
		Shape: volumes.ShapeFor(choice.Taken), IfMissing: true,
	}
	t.Target = t.Shape.Node
	t.Take(choice)
	gone, err := r.Gone(ctx, t.Target)
	if err != nil {
		return err
	}
	if gone || slices.Contains(r.Lost, t.Target) {
		if !r.hasNode {
			return nil // kelp volume restore does it when the cluster has a node
		}
		t.Target = r.own.Server
	}
	return r.submit(ctx, t)
}

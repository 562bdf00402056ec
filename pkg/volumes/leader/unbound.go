package leader

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// submitUnbound restores the volumes that claims of the snapshot have got after it was saved. The
// provisioner would give them empty ones. It names a volume after the UID of its claim.
func (r recovery) submitUnbound(ctx context.Context, byVolume map[string][]repository.Stored) error {
	claims, err := r.Kube.CoreV1().PersistentVolumeClaims("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list PersistentVolumeClaims: %w", err)
	}
	for _, claim := range claims.Items {
		backups, name := byVolume["pvc-"+string(claim.UID)], claim.Namespace+"/"+claim.Name
		if len(backups) == 0 || r.Submitted[name] || !volumes.AwaitsOwnVolume(&claim) {
			continue
		}
		if err := r.submitInto(ctx, &claim, backups[0]); err != nil {
			return fmt.Errorf("restore %s: %w", name, err)
		}
		r.Submitted[name] = true
	}
	return nil
}

func (r recovery) submitInto(ctx context.Context, claim *corev1.PersistentVolumeClaim, b repository.Stored) error {
	repo := b.Repository
	claim.Spec.VolumeName = repo.Volume // its pods wait from now on
	if _, err := r.Kube.CoreV1().PersistentVolumeClaims(claim.Namespace).Update(ctx, claim, metav1.UpdateOptions{}); err != nil {
		return err
	}
	t := operation.Transfer{
		Claim: repo.Claim, Volume: repo.Volume, Directory: volumedir.Name(repo.Volume, claim.Namespace, claim.Name), Shape: repo.Shape,
		Target: repo.Shape.Node, Repository: repo.Name, Backup: b.Backup, Recovery: true, IfMissing: true,
	}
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
	op := operation.NewTransfer(operation.Restore, t)
	op.Accepted, op.Epoch = true, r.Epoch
	return r.Operations.Submit(ctx, op)
}

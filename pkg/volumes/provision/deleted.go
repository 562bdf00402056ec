package provision

import (
	"cmp"
	"context"
	"path/filepath"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// deletedClaims has the last state of deleted claims by their UID, until their data is in the trash. A
// released PersistentVolume has only the name of its claim.
type deletedClaims struct{ byUID sync.Map }

// rememberDeleted makes the provisioner follow an informer of claims that has not started.
func (p *provisioner) rememberDeleted(claims cache.SharedIndexInformer) error {
	kubewatch.OnChange(nil, claims, p.claimChanged)
	return claims.SetTransform(nil) // the field managers are part of the metadata
}

func (p *provisioner) claimChanged(claim, after *corev1.PersistentVolumeClaim) {
	if after != nil {
		return
	}
	pv, err := p.volumes.Get(claim.Spec.VolumeName)
	if err == nil && volumedir.NodeOf(pv) != "" && pv.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete {
		p.deleted.byUID.Store(claim.UID, claim)
	}
}

// discard moves the data of a released PersistentVolume to the trash, with the metadata of its claim.
func (p *provisioner) discard(ctx context.Context, pv *corev1.PersistentVolume) error {
	origin := OriginOf(pv)
	dir := volumedir.PathOf(pv)
	claim := cmp.Or(pv.Spec.ClaimRef, &corev1.ObjectReference{})
	if stored, found := p.deleted.byUID.Load(claim.UID); found {
		last := stored.(*corev1.PersistentVolumeClaim)
		origin.Shape.OfClaim = volumedir.MetadataOf(last.ObjectMeta)
		if owners := volumedir.OwnersOf(last); owners != "" { // the deletion can be faster than recordAllOwners
			origin.Shape.OfVolume.Annotations[volumedir.OwnersAnnotation] = owners
		}
	}
	err := p.nodes.remove(ctx, volumedir.NodeOf(pv), filepath.Base(dir), dir, origin)
	if err == nil {
		p.deleted.byUID.Delete(claim.UID)
	}
	return err
}

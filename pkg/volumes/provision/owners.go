package provision

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	coreinformers "k8s.io/client-go/informers/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// recordAllOwners copies the owners of claims to their PersistentVolumes, until ctx is done.
func (p *provisioner) recordAllOwners(ctx context.Context, core coreinformers.Interface) {
	changed := wakeup.New()
	kubewatch.Notify(nil, core.PersistentVolumeClaims().Informer(), changed.Send)
	kubewatch.Notify(nil, core.PersistentVolumes().Informer(), changed.Send) // an undelete brings back the former owners
	loop := poll.Loop{Changed: changed, Backoff: poll.Backoff{Min: minRetry, Max: maxRetry}, Warning: "failed to record owners of claim, retrying"}
	_ = loop.Run(ctx, func(ctx context.Context) error { // no error is permanent
		claims, err := core.PersistentVolumeClaims().Lister().List(labels.Everything())
		for _, claim := range claims {
			err = errors.Join(err, p.recordOwners(ctx, claim))
		}
		return err
	})
}

// recordOwners updates volumedir.OwnersAnnotation, if a claim has a volume of this provisioner.
func (p *provisioner) recordOwners(ctx context.Context, claim *corev1.PersistentVolumeClaim) error {
	pv, err := p.volumes.Get(claim.Spec.VolumeName)
	if err != nil {
		return nil // not bound yet
	}
	owners := volumedir.OwnersOf(claim)
	isOurs := pv.Annotations[volumedir.ProvisionedBy] == volumedir.Provisioner && pv.Spec.ClaimRef != nil && pv.Spec.ClaimRef.UID == claim.UID
	if !isOurs || pv.Annotations[volumedir.OwnersAnnotation] == owners {
		return nil
	}
	value := []byte("null")
	if owners != "" {
		value, _ = json.Marshal(owners) // a string is always valid
	}
	patch := fmt.Appendf(nil, `{"metadata": {"uid": %q, "annotations": {%q: %s}}}`, pv.UID, volumedir.OwnersAnnotation, value)
	if _, err := p.client.CoreV1().PersistentVolumes().Patch(ctx, pv.Name, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
		return fmt.Errorf("annotate PersistentVolume %s: %w", pv.Name, err)
	}
	return nil
}

package provision

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	coreinformers "k8s.io/client-go/informers/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// resizeAll gives claims the capacity that they request, until ctx is done. No node takes part, because
// a directory has no size.
func (p *provisioner) resizeAll(ctx context.Context, core coreinformers.Interface) {
	changed := wakeup.New()
	kubewatch.Notify(nil, core.PersistentVolumeClaims().Informer(), changed.Send)
	kubewatch.Notify(nil, core.PersistentVolumes().Informer(), changed.Send) // a move can bring back the old capacity
	loop := poll.Loop{Changed: changed, Settle: time.Second / 2, Backoff: poll.Backoff{Min: minRetry, Max: maxRetry}, Warning: "failed to resize volume, retrying"}
	_ = loop.Run(ctx, func(ctx context.Context) error { // no error is permanent
		claims, err := core.PersistentVolumeClaims().Lister().List(labels.Everything())
		for _, claim := range claims {
			if pv, missing := p.volumes.Get(claim.Spec.VolumeName); missing == nil && mustGrow(claim, pv) {
				err = errors.Join(err, p.resize(ctx, claim, pv))
			}
		}
		return err
	})
}

// mustGrow reports whether a claim requests more than it has got from this provisioner.
func mustGrow(claim *corev1.PersistentVolumeClaim, pv *corev1.PersistentVolume) bool {
	ours := pv.Annotations[volumedir.ProvisionedBy] == volumedir.Provisioner
	bound := claim.Status.Phase == corev1.ClaimBound && pv.Spec.ClaimRef != nil && pv.Spec.ClaimRef.UID == claim.UID
	size := claim.Spec.Resources.Requests.Storage()
	tooSmall := size.Cmp(*claim.Status.Capacity.Storage()) > 0 || size.Cmp(*pv.Spec.Capacity.Storage()) > 0
	return ours && bound && tooSmall
}

// resize changes the claim first. While the volume is larger, the kubelet tries to resize a file system.
func (p *provisioner) resize(ctx context.Context, claim *corev1.PersistentVolumeClaim, pv *corev1.PersistentVolume) error {
	const patch = `{"metadata": {"uid": %q}, %q: {"capacity": {"storage": %q}}}`
	api, size := p.client.CoreV1(), claim.Spec.Resources.Requests.Storage().String()
	_, err := api.PersistentVolumeClaims(claim.Namespace).Patch(ctx, claim.Name, types.MergePatchType, fmt.Appendf(nil, patch, claim.UID, "status", size), metav1.PatchOptions{}, "status")
	if err == nil {
		_, err = api.PersistentVolumes().Patch(ctx, pv.Name, types.MergePatchType, fmt.Appendf(nil, patch, pv.UID, "spec", size), metav1.PatchOptions{})
	}
	if err != nil {
		return fmt.Errorf("resize claim %s/%s: %w", claim.Namespace, claim.Name, err)
	}
	p.event(ctx, claim, "VolumeResizeSuccessful", "the capacity is now "+size+"; kelp neither reserves nor enforces it")
	return nil
}

func (p *provisioner) event(ctx context.Context, claim *corev1.PersistentVolumeClaim, reason, message string) {
	object := corev1.ObjectReference{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID}
	kubeclient.Record(ctx, p.client, kubeclient.Event{Object: object, Reason: reason, Message: message, Component: "volumes", Once: true})
}

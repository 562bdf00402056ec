package namespace

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

// fillVolumes gives the claims that exist by now their volumes, and waits until they are bound.
func (r *run) fillVolumes(ctx context.Context) {
	var started, refilled []*item
	var plans []planning.Plan
	uids := map[string]types.UID{}
	for _, it := range r.items {
		v := it.volume
		if v == nil || it.uid == "" {
			continue
		}
		getsVolume := v.action == rebind || v.action == recreate || v.action == refill
		if it.waits && getsVolume {
			if v.Err = r.nameVolume(ctx, it); v.Err != nil {
				v.action = fail
			}
		}
		ref := &corev1.ObjectReference{APIVersion: "v1", Kind: it.GetKind(), Namespace: it.Namespace, Name: it.Name, UID: it.uid}
		switch v.action {
		case rebind:
			v.Err = r.rebind(ctx, it, ref)
		case recreate:
			v.PV.Spec.ClaimRef = ref
			_, v.Err = r.API.Kube.CoreV1().PersistentVolumes().Create(ctx, v.PV, metav1.CreateOptions{})
		case refill:
			refilled = append(refilled, it)
			plans = append(plans, v.plan)
			uids[v.plan.Claim] = it.uid
		default:
			continue
		}
		started = append(started, it)
	}
	for i, result := range planning.For(r.Volumes).Refill(ctx, plans, uids, r.Progress) {
		refilled[i].noteResult(result)
	}
	for _, it := range started {
		v := it.volume
		if v.Err == nil {
			v.Err = r.awaitBound(ctx, it)
		}
		v.action = nothing
		if v.Err != nil {
			v.action = fail
		}
	}
}

// rebind reserves a retained PersistentVolume for the new claim, unless it has changed since the plan.
func (r *run) rebind(ctx context.Context, claim *item, ref *corev1.ObjectReference) error {
	api := r.API.Kube.CoreV1().PersistentVolumes()
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		pv, err := api.Get(ctx, claim.volume.PV.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if action, err := decideExisting(claim, pv); action != rebind {
			return err
		}
		pv.Spec.ClaimRef = ref
		_, err = api.Update(ctx, pv, metav1.UpdateOptions{})
		return err
	})
}

func (r *run) awaitBound(ctx context.Context, it *item) error {
	return poll.Until(ctx, patience, func(ctx context.Context) error {
		claim, err := r.API.Kube.CoreV1().PersistentVolumeClaims(it.Namespace).Get(ctx, it.Name, metav1.GetOptions{})
		if err == nil && claim.Status.Phase != corev1.ClaimBound {
			err = fmt.Errorf("the claim is %s", claim.Status.Phase)
		}
		return err
	})
}

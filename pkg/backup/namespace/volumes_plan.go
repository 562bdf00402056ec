package namespace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// volumeAction is how a claim gets its volume. Unless it starts empty, the new claim names its former
// PersistentVolume. So no provisioner gives it another one, and its pods wait.
type volumeAction int

const (
	nothing  volumeAction = iota
	rebind                // the PersistentVolume exists
	recreate              // only the object was deleted
	refill
	startEmpty
	fail
)

// volume is the plan for the volume of a claim.
type volume struct {
	action volumeAction
	name   string                   // of the PersistentVolume
	PV     *corev1.PersistentVolume // nil if the snapshot lacks it
	plan   planning.Plan            // of a refill
	Err    error
}

// outlivesClaim reports whether the data of a volume stays when its claim is deleted.
func outlivesClaim(pv *corev1.PersistentVolume) bool {
	cannotBeDeleted := pv.Annotations[volumedir.ProvisionedBy] == "" && pv.Status.Phase == corev1.VolumeFailed
	return pv.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain || cannotBeDeleted
}

// decideExisting returns what to do with the PersistentVolume of a claim if that still exists.
func decideExisting(claim *item, pv *corev1.PersistentVolume) (volumeAction, error) {
	ref := pv.Spec.ClaimRef
	switch {
	case ref != nil && claim.uid != "" && ref.UID == claim.uid:
		return nothing, nil
	case ref != nil && ref.Namespace+"/"+ref.Name != claim.Namespace+"/"+claim.Name:
		return fail, fmt.Errorf("PersistentVolume %s now belongs to claim %s/%s", pv.Name, ref.Namespace, ref.Name)
	case pv.DeletionTimestamp != nil, ref != nil && ref.UID != "" && !outlivesClaim(pv):
		return fail, fmt.Errorf("PersistentVolume %s: %w; if it stays, kelp kubectl describe pv %[1]s says why", pv.Name, errDeleting)
	case pv.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRecycle:
		return fail, fmt.Errorf("%w by the policy Recycle", planning.ErrNoData)
	}
	return rebind, nil
}

// decideDeleted returns what to do for a claim whose PersistentVolume is gone. Missing is why its data
// cannot come back, or nil.
func decideDeleted(pv *corev1.PersistentVolume, missing error) volumeAction {
	switch {
	case missing == nil:
		return refill
	case errors.Is(missing, planning.ErrNoData) && pv != nil && outlivesClaim(pv):
		return recreate
	}
	return fail
}

// formerVolume returns the volume that was bound to a claim of the snapshot. Users write volumeName, so
// only the UID in the PersistentVolume proves that. A claim without one can have got the volume with its
// own UID later.
func (x index) formerVolume(claim *item) (planning.DeletedVolume, error) {
	v := planning.DeletedVolume{Claim: claim.Namespace + "/" + claim.Name, Name: volumes.OwnVolumeName(claim.GetUID())}
	named := field[string](claim.saved(), "spec", "volumeName")
	v.Name = cmp.Or(named, v.Name)
	if x.byRef[objects.Ref{Resource: pvs, Name: v.Name}] == nil {
		// Only controllers write the status. A move deletes the PersistentVolume for a moment.
		wasBound := slices.Contains([]corev1.PersistentVolumeClaimPhase{corev1.ClaimBound, corev1.ClaimLost}, claim.claimPhase())
		if v.Name != volumes.OwnVolumeName(claim.GetUID()) && !wasBound {
			return v, fmt.Errorf("it was not bound to %s", v.Name)
		}
		return v, nil
	}
	v.PV = x.savedVolume(v.Name)
	if ref := v.PV.Spec.ClaimRef; ref == nil || ref.UID != claim.GetUID() {
		return v, fmt.Errorf("it was not bound to %s", v.Name)
	}
	return v, nil
}

func (it *item) claimPhase() corev1.PersistentVolumeClaimPhase {
	return corev1.PersistentVolumeClaimPhase(field[string](it.saved(), "status", "phase"))
}

// planVolumes finds the data of each claim that is missing, or still waits for its volume.
func (r *run) planVolumes(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var waiting []*item
	request := planning.RefillRequest{Namespace: r.Namespace, Snapshot: r.state.Set, Prefer: r.Prefer, Questions: r.Questions}
	for _, it := range r.items {
		if !it.is(claims) || it.otherVolume || it.isHeld || it.Err != nil {
			continue
		}
		former, err := r.formerVolume(it)
		if err != nil {
			it.note("it gets no volume, because %v", err)
			continue
		}
		if it.waits && !r.admitWaiting(it) {
			continue
		}
		if it.uid != "" && it.liveVolume != former.Name && !it.waits {
			continue // it was pending in the snapshot, and the cluster looks after it
		}
		switch v := r.awaitVolume(ctx, limited, it, former.Name); {
		case apierrors.IsNotFound(v.Err):
			waiting = append(waiting, it)
			request.Volumes = append(request.Volumes, former)
		case r.DryRun && errors.Is(v.Err, errDeleting):
			it.note("%v, and the restore looks for its data afterwards", v.Err)
		default:
			r.setVolume(it, v)
		}
	}
	request.Workloads = r.savedWorkloads()
	refills, err := planning.For(r.Volumes).PlanRefills(ctx, request)
	if err != nil {
		return fmt.Errorf("find data of volumes: %w", err)
	}
	for i, plan := range refills.Plans {
		former := request.Volumes[i]
		hasNoCopy := errors.Is(plan.Err, planning.ErrNoData) && !errors.As(plan.Err, new(copies.NotConsistentError))
		neverBound := field[string](waiting[i].saved(), "spec", "volumeName") == "" && hasNoCopy
		if !neverBound {
			r.setVolume(waiting[i], &volume{action: decideDeleted(former.PV, plan.Err), name: former.Name, PV: former.PV, plan: plan, Err: plan.Err})
			continue
		}
		for _, node := range plan.Unasked {
			waiting[i].note("it had no volume in the snapshot, and gets a new one, but %v", node)
		}
	}
	r.noteUnclaimed(refills.Unclaimed)
	r.noteUnused(refills.Unused)
	return nil
}

// awaitVolume decides about the PersistentVolume of a claim, when that is no longer being deleted.
// It waits until limited is done.
func (r *run) awaitVolume(ctx, limited context.Context, claim *item, name string) *volume {
	v := &volume{name: name}
	_ = poll.Forever(limited, func(context.Context) error { // v has the error
		v.action = fail
		v.PV, v.Err = r.API.Kube.CoreV1().PersistentVolumes().Get(ctx, name, metav1.GetOptions{})
		if v.Err == nil {
			v.action, v.Err = decideExisting(claim, v.PV)
		}
		if r.DryRun || !errors.Is(v.Err, errDeleting) {
			return nil
		}
		r.Progress.Stepf("waiting for the deletion of PersistentVolume %s to finish", name)
		return v.Err
	})
	return v
}

// savedVolume returns a PersistentVolume to create. It is empty, and has no data, if the snapshot lacks it.
func (x index) savedVolume(name string) *corev1.PersistentVolume {
	var pv corev1.PersistentVolume
	saved := x.byRef[objects.Ref{Resource: pvs, Name: name}]
	if saved == nil || runtime.DefaultUnstructuredConverter.FromUnstructured(portable(pvs, saved.Unstructured).Object, &pv) != nil {
		return &corev1.PersistentVolume{}
	}
	return &pv
}

// savedWorkloads returns the pods and the workloads that the snapshot has in the namespace. Pods with an owner
// count, because an operator creates them again.
func (r *run) savedWorkloads() (list []runtime.Object) {
	for _, it := range r.byRef {
		if it.Namespace != r.Namespace || !it.is("pods", "deployments", "statefulsets", "cronjobs") {
			continue
		}
		list = append(list, it.Typed())
	}
	return list
}

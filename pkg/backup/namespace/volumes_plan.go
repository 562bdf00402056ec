package namespace

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes"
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
	volumes.Refill
	action volumeAction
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
		return fail, fmt.Errorf("PersistentVolume %s: %w", pv.Name, errDeleting)
	case pv.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRecycle:
		return fail, volumes.ErrNoData
	}
	return rebind, nil
}

// decideDeleted returns what to do for a claim whose PersistentVolume is gone.
func decideDeleted(r volumes.Refill) volumeAction {
	switch {
	case r.Err == nil:
		return refill
	case errors.Is(r.Err, volumes.ErrNoData) && outlivesClaim(r.PV):
		return recreate
	}
	return fail
}

// planVolumes finds the data of each claim that is missing, or still waits for its volume.
func (r *run) planVolumes(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var waiting []*item
	var deleted []*corev1.PersistentVolume
	for _, it := range r.items {
		name := field[string](it.saved(), "spec", "volumeName")
		if !it.is(claims) || name == "" || it.otherVolume {
			continue
		}
		v := &volume{}
		_ = poll.Forever(limited, func(context.Context) error { // v has the error
			v.action = fail
			if v.PV, v.Err = r.API.Kube.CoreV1().PersistentVolumes().Get(ctx, name, metav1.GetOptions{}); v.Err == nil {
				v.action, v.Err = decideExisting(it, v.PV)
			}
			if r.DryRun || !errors.Is(v.Err, errDeleting) {
				return nil
			}
			r.Progress.Stepf("waiting for the deletion of PersistentVolume %s to finish", name)
			return v.Err
		})
		switch {
		case apierrors.IsNotFound(v.Err):
			waiting, deleted = append(waiting, it), append(deleted, r.savedVolume(name))
		case r.DryRun && errors.Is(v.Err, errDeleting):
			it.note("%v, and the restore looks for its data afterwards", v.Err)
		default:
			r.setVolume(it, v)
		}
	}
	refills, err := r.Volumes.PlanRefills(ctx, deleted, r.set)
	if err != nil {
		return fmt.Errorf("find data of volumes: %w", err)
	}
	for i, found := range refills {
		r.setVolume(waiting[i], &volume{found, decideDeleted(found)})
	}
	return nil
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

// setVolume records the plan for a claim, and says where its data comes from.
func (r *run) setVolume(it *item, v *volume) {
	it.volume = v
	lost := v.action == fail && errors.Is(v.Err, volumes.ErrNoData)
	switch {
	case v.action == nothing:
		return
	case lost && r.AllowEmpty && it.uid == "":
		v.action = startEmpty
		it.note("it starts empty: %v", v.Err)
	case lost:
		v.Err = fmt.Errorf("%w; to start empty, delete the claim and repeat the restore with --allow-empty-volumes", v.Err)
	case v.action == rebind:
		it.note("PersistentVolume %s still exists, and keeps its current data", v.PV.Name)
	case v.action == recreate:
		it.note("PersistentVolume %s is created again for the same storage, whose data kelp has not checked", v.PV.Name)
	case v.action == fail:
	case v.Backup.ID == "":
		it.note("data from the trash, because the snapshot has no intact backup of it")
	default:
		it.note("data from %s, backed up at %s", v.Backup.Set, v.Backup.Time.UTC().Format(time.RFC3339))
		if caveat := v.Backup.Caveat(); caveat != "" {
			it.note("the backup is %s", caveat)
		}
		if v.Trash.Deleted.After(v.Backup.Time) {
			it.note("the trash has newer data: kelp volume undelete %s/%s --id %s", it.Namespace, it.Name, v.Trash.ID)
		}
	}
	if it.outcome == Unchanged {
		it.outcome = Created
	}
}

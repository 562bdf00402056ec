package planning

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/uuid"
	storagehelpers "k8s.io/component-helpers/storage/volume"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/provision"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// planImport returns the transfer of an import. A pending claim gets an empty volume first, at which
// its pods wait. One from another cluster names a missing volume, so its pods wait already.
func (c Planner) planImport(ctx context.Context, r ImportRequest, show progress.Func) (t operation.Transfer, err error) {
	namespace, name, _ := strings.Cut(r.Claim, "/")
	claim, err := c.Kube.CoreV1().PersistentVolumeClaims(namespace).Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		return t, errors.New("the claim does not exist: create it first")
	case err != nil:
		return t, fmt.Errorf("read claim: %w", err)
	case claim.DeletionTimestamp != nil:
		return t, errors.New("the claim is being deleted")
	case claim.Spec.VolumeMode != nil && *claim.Spec.VolumeMode == corev1.PersistentVolumeBlock:
		return t, errors.New("the claim is for a block device")
	case claim.Spec.VolumeName == "":
		found, err := c.FindCopies(ctx, volumes.Search{Claim: r.Claim, OnlyTrash: true})
		if err != nil {
			return t, err
		}
		if found.StartOf(r.Claim).Waits() {
			return c.importIntoWaiting(ctx, claim, r)
		}
		if claim, err = c.provisionFor(ctx, claim, r, show); err != nil {
			return t, err
		}
	}
	pv, err := c.Kube.CoreV1().PersistentVolumes().Get(ctx, claim.Spec.VolumeName, metav1.GetOptions{})
	directory := volumedir.Name(claim.Spec.VolumeName, namespace, name)
	switch {
	case apierrors.IsNotFound(err) && volumedir.ValidName(directory):
		if err := c.checkNameIsFree(ctx, r.Claim, claim.Spec.VolumeName); err != nil {
			return t, err
		}
		shape, err := c.shapeFor(ctx, claim, r)
		return operation.Transfer{Claim: r.Claim, Volume: claim.Spec.VolumeName, Directory: directory, Shape: shape, Target: shape.Node}, err
	case err != nil:
		return t, fmt.Errorf("read its PersistentVolume: %w", err)
	case !volumes.IsLocal(pv) || pv.Spec.ClaimRef.UID != claim.UID:
		return t, fmt.Errorf("kelp has not created PersistentVolume %s for it: %s", pv.Name, copyThroughPod)
	}
	return c.importInto(ctx, volumes.Volume{PV: pv, Claim: claim}, r)
}

// importIntoWaiting returns the transfer for a claim that waits for its former data. The claim gets no empty volume
// first, so it still waits if the import fails.
func (c Planner) importIntoWaiting(ctx context.Context, claim *corev1.PersistentVolumeClaim, r ImportRequest) (operation.Transfer, error) {
	r.Node = cmp.Or(r.Node, claim.Annotations[storagehelpers.AnnSelectedNode])
	shape, err := c.shapeFor(ctx, claim, r)
	volume := volumes.OwnVolumeName(uuid.NewUUID())
	directory := volumedir.Name(volume, claim.Namespace, claim.Name)
	return operation.Transfer{Claim: r.Claim, Volume: volume, Directory: directory, Shape: shape, Target: shape.Node}, err
}

// checkNameIsFree returns an error if a claim names the deleted volume of another claim. With that name,
// it would get the other's backups when its node is lost.
func (c Planner) checkNameIsFree(ctx context.Context, claim, volume string) error {
	all, err := c.Repositories.List(ctx)
	for _, r := range all {
		if r.Volume == volume && r.Claim != claim {
			return fmt.Errorf("it names %s, which was the volume of claim %s: create it again without volumeName", volume, r.Claim)
		}
	}
	return err
}

const copyThroughPod = "copy the files through a pod, with kelp kubectl cp"

func (c Planner) importInto(ctx context.Context, v volumes.Volume, r ImportRequest) (operation.Transfer, error) {
	t, err := c.requestedTransferOf(ctx, v)
	changesNode := r.Node != "" && r.Node != t.Source
	switch {
	case err != nil:
	case t.Lost && !r.Replace:
		err = fmt.Errorf("its node %s is lost: --replace gives the claim a new volume", t.Source)
	case changesNode && !r.Replace:
		err = fmt.Errorf("its volume is on node %s: --replace gives the claim a new one on %s", t.Source, r.Node)
	default:
		t.Target, err = c.place(ctx, r.Node, t.Source, nil)
	}
	return t, err
}

// shapeFor returns the shape and the node of the first volume of a claim.
func (c Planner) shapeFor(ctx context.Context, claim *corev1.PersistentVolumeClaim, r ImportRequest) (s volumedir.Shape, err error) {
	class := &storagev1.StorageClass{}
	if name := storagehelpers.GetPersistentVolumeClaimClass(claim); name != "" {
		if class, err = c.Kube.StorageV1().StorageClasses().Get(ctx, name, metav1.GetOptions{}); apierrors.IsNotFound(err) {
			return s, fmt.Errorf("its StorageClass %q does not exist: re-create the claim with the class local-path", name)
		} else if err != nil {
			return s, fmt.Errorf("read its StorageClass: %w", err)
		}
	}
	if class.Provisioner != volumedir.Provisioner {
		return s, fmt.Errorf("its StorageClass %q has no local volumes: %s", class.Name, copyThroughPod)
	}
	node, err := c.place(ctx, r.Node, r.Here, nil)
	if err != nil {
		return s, err
	}
	return provision.ShapeFor(claim, class, node)
}

// provisionFor selects a node as the scheduler does, and returns the claim when it has a volume.
func (c Planner) provisionFor(ctx context.Context, claim *corev1.PersistentVolumeClaim, r ImportRequest, show progress.Func) (bound *corev1.PersistentVolumeClaim, _ error) {
	shape, err := c.shapeFor(ctx, claim, r)
	if err != nil {
		return nil, err
	}
	api := c.Kube.CoreV1().PersistentVolumeClaims(claim.Namespace)
	if claim.Annotations[storagehelpers.AnnSelectedNode] == "" {
		show.Stepf("creating the volume on node %s", shape.Node)
		patch := fmt.Appendf(nil, `{"metadata": {"annotations": {%q: %q}}}`, storagehelpers.AnnSelectedNode, shape.Node)
		if _, err := api.Patch(ctx, claim.Name, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
			return nil, fmt.Errorf("select node of claim: %w", err)
		}
	}
	pending := fmt.Errorf("the claim has got no volume: kelp kubectl -n %s describe pvc %s shows why", claim.Namespace, claim.Name)
	err = poll.Until(ctx, volumes.AcceptTimeout, func(ctx context.Context) (err error) {
		bound, err = api.Get(ctx, claim.Name, metav1.GetOptions{})
		if err == nil && bound.Spec.VolumeName == "" && bound.Annotations[storagehelpers.AnnSelectedNode] != "" {
			return pending
		}
		return err
	})
	if err == nil && bound.Spec.VolumeName == "" { // the provisioner has given up this node
		err = pending
	}
	return bound, err
}

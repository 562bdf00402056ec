package planning

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// transferInto returns the transfer of a copy for the claim that a request fills. A claim without a
// volume gets one like that of the copy.
func (c Planner) transferInto(ctx context.Context, found volumes.Found, r claimRequest, from copies.Copy) (operation.Transfer, error) {
	claim := r.receiver()
	v, exists := found.VolumeOf(claim)
	switch {
	case !exists:
		return c.transferToNew(ctx, found, claim, from)
	case v.Claim.DeletionTimestamp != nil:
		return operation.Transfer{}, fmt.Errorf("claim %s is being deleted: delete the pods that use it, and try again when it is gone", claim)
	case r.to == "":
	case from.Kind != copies.Backup:
		return operation.Transfer{}, fmt.Errorf("claim %s has a volume already: choose another name", claim)
	case volumedir.IsStatic(v.PV):
		return operation.Transfer{}, fmt.Errorf("claim %s has a static volume, which has no trash for its data: choose another name", claim)
	case !r.replace:
		return operation.Transfer{}, fmt.Errorf("claim %s has a volume already: --replace moves its data to the trash", claim)
	}
	return c.requestedTransferOf(ctx, v)
}

// TransferOf returns a transfer for a claim that has a volume.
func (c Planner) TransferOf(ctx context.Context, v volumes.Volume) (t operation.Transfer, err error) {
	if v.Ephemeral() {
		return t, errors.New("the claim belongs to a pod, and would be deleted with it")
	}
	t = operation.Transfer{Claim: v.Name(), Volume: v.PV.Name, Directory: v.Directory(), Shape: v.Shape(), Source: v.Node(), SourcePath: v.Path()}
	t.Lost, err = c.Gone(ctx, v.Node())
	return t, err
}

// requestedTransferOf is TransferOf for a user's request, which also does without a node that was
// declared lost. A recovery must not: the declaration in a snapshot can be outdated.
func (c Planner) requestedTransferOf(ctx context.Context, v volumes.Volume) (operation.Transfer, error) {
	t, err := c.TransferOf(ctx, v)
	if err == nil {
		t.Lost, err = c.GoneOrLost(ctx, v.Node())
	}
	return t, err
}

// transferToNew returns a transfer for a claim that does not exist, or has no volume yet.
func (c Planner) transferToNew(ctx context.Context, found volumes.Found, claim string, from copies.Copy) (operation.Transfer, error) {
	namespace, name, _ := strings.Cut(claim, "/")
	t := operation.Transfer{Claim: claim, Volume: volumes.OwnVolumeName(uuid.NewUUID()), Shape: shapeFor(found, from)}
	if from.Claim != claim { // a copy does not belong to the chart or the operator of the original
		t.Shape.OfClaim = volumedir.Metadata{}
		t.Shape.OfVolume = volumedir.Metadata{}
	}
	if from.Kind == copies.Directory {
		t.Volume = from.Volume
	}
	api := c.Kube.CoreV1().PersistentVolumeClaims(namespace)
	existing, err := api.Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		_, err = api.Create(ctx, t.NewClaim(), metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if apierrors.IsNotFound(err) {
			err = fmt.Errorf("%w: create it with kelp kubectl create namespace %s", err, namespace)
		}
	case err != nil, existing.Spec.VolumeName == "":
	case !awaitsFormerVolume(found, existing):
		err = fmt.Errorf("claim %s is bound to %s, which is not a local volume, or not usable yet: see kelp doctor, or use --to with another name", claim, existing.Spec.VolumeName)
	case from.Kind == copies.Directory && from.Volume != existing.Spec.VolumeName:
		err = fmt.Errorf("claim %s waits for %s, so it cannot get %s", claim, existing.Spec.VolumeName, from)
	default:
		t.Volume = existing.Spec.VolumeName
	}
	t.Directory = volumedir.Name(t.Volume, namespace, name)
	return t, err
}

// awaitsFormerVolume reports whether a recovery has created or reserved a claim, and has not filled it.
// Users can write any name into a claim, so that counts only if the claim's own copies have it.
func awaitsFormerVolume(f volumes.Found, claim *corev1.PersistentVolumeClaim) bool {
	name := claim.Spec.VolumeName
	hadIt := slices.ContainsFunc(f.Of(claim.Namespace+"/"+claim.Name), func(c copies.Copy) bool {
		return c.State != copies.Unconfirmed && (c.Volume == name || c.Origin == name)
	})
	isMissing := f.Facts.Volumes[name] == nil && claim.Status.Phase != corev1.ClaimBound
	isLocal := volumedir.ValidName(volumedir.Name(name, claim.Namespace, claim.Name))
	awaitsFormer := hadIt && isMissing && isLocal
	return awaitsFormer || volumes.AwaitsOwnVolume(claim)
}

// shapeFor is ShapeFor. A directory gets the shape that another copy of its volume has.
func shapeFor(f volumes.Found, from copies.Copy) volumedir.Shape {
	for _, c := range f.Of(from.Claim) {
		if from.Kind == copies.Directory && c.Kind != copies.Directory && c.IsOf(from.Identity) {
			return ShapeFor(c)
		}
	}
	return ShapeFor(from)
}

// ShapeFor returns the shape of a new volume for a copy. A directory, and an entry of a leader of format
// 3, get that of the default class.
func ShapeFor(c copies.Copy) volumedir.Shape {
	s := c.Entry.Shape
	if c.Kind == copies.Backup {
		s = c.Backup.Repository.Shape
	}
	if len(s.AccessModes) == 0 && c.Kind != copies.Backup {
		const gibibyte = 1 << 30
		s = volumedir.Shape{
			Class: "local-path", Bytes: (max(c.Bytes, 0)/gibibyte + 1) * gibibyte, Policy: corev1.PersistentVolumeReclaimDelete,
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}, Node: c.Node, NodePath: c.NodePath(),
		}
	}
	if c.Origin == "" {
		return s // its description is damaged
	}
	return s.Continuing(c.Origin)
}

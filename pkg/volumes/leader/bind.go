package leader

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// bind makes the claim lead to the directory on the target. The node of a PersistentVolume cannot be
// changed, so bind deletes the object and creates it again. The claim is Lost for that moment.
func (m *mover) bind(ctx context.Context) error {
	m.c.show(ctx, m.op, "binding the claim to node %s", m.Target)
	if err := m.endOldPairs(ctx); err != nil {
		return err
	}
	if err := m.stampTarget(ctx); err != nil {
		return err
	}
	api := m.c.Kube.CoreV1().PersistentVolumes()
	pv, err := api.Get(ctx, m.Volume, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
	case err != nil:
		return fmt.Errorf("read PersistentVolume: %w", err)
	case volumedir.NodeOf(pv) == m.Target && volumedir.PathOf(pv) == m.Path:
		return m.updateOrigin(ctx, pv)
	default:
		if err := m.deleteVolume(ctx, pv); err != nil {
			return err
		}
	}
	switch {
	case m.Saved != nil:
		pv = m.Saved.DeepCopy()
	case m.Source != "":
		return operation.ErrNoClaim
	default:
		if pv, err = m.claimVolume(ctx); err != nil {
			return err
		}
	}
	m.setLineage(pv)
	volumedir.Place(pv, m.Target, m.Path)
	if _, err := api.Create(ctx, pv, metav1.CreateOptions{}); err != nil {
		return fmt.Errorf("create PersistentVolume: %w", err)
	}
	wakeClaim(ctx, m.c.Kube, m.Claim)
	restoreManagers(ctx, m, api, pv.Name, m.Shape.OfVolume.Managers)
	return nil
}

// setLineage records where the data of a PersistentVolume comes from, so that its other copies are found.
func (m *mover) setLineage(pv *corev1.PersistentVolume) {
	m.setOrigin(pv)
	if _, isRecorded := volumedir.ShapeOf(pv).Created(); !isRecorded && m.Source == "" {
		created := m.OriginCreated
		if m.Origin == "" { // an import, or a copy in another claim: no earlier volume of the claim precedes that data
			created = time.Time{}
		}
		volumedir.SetCreated(pv, created)
	}
	former := cmp.Or(m.Source, m.Shape.Node)
	if former != "" && former != m.Target && !volumedir.IsStaticName(m.Directory) {
		volumedir.AddFormerNode(pv, former)
	}
}

// setOrigin records which data a PersistentVolume has got.
func (m *mover) setOrigin(pv *corev1.PersistentVolume) {
	if m.Origin != "" && !m.Kept {
		if volumedir.ShapeOf(pv).FirstName(pv.Name) != m.Origin {
			volumedir.SetCreated(pv, m.OriginCreated)
		}
		volumedir.SetOrigin(pv, m.Origin)
	}
	if m.bringsData() && !m.Kept {
		volumedir.SetFilled(pv)
	}
	if m.replacesData() && m.wantsSubvolume() {
		volumedir.SetReplaced(pv, m.Stopped, m.EntrySubvolume)
	}
}

// updateOrigin is setLineage for a PersistentVolume that stays.
func (m *mover) updateOrigin(ctx context.Context, pv *corev1.PersistentVolume) error {
	before := maps.Clone(pv.Annotations)
	m.setOrigin(pv)
	if maps.Equal(before, pv.Annotations) {
		return nil
	}
	if _, err := m.c.Kube.CoreV1().PersistentVolumes().Update(ctx, pv, metav1.UpdateOptions{}); err != nil {
		return fmt.Errorf("record origin of PersistentVolume: %w", err)
	}
	return nil
}

type patcher[T any] interface {
	Patch(context.Context, string, types.PatchType, []byte, metav1.PatchOptions, ...string) (T, error)
}

// restoreManagers gives the fields of an object that kelp has created again back to their managers.
// Otherwise the next server-side apply that changes one, as by helm upgrade, conflicts with kelp.
func restoreManagers[T any](ctx context.Context, m *mover, api patcher[T], name string, managers []metav1.ManagedFieldsEntry) {
	if len(managers) == 0 {
		return
	}
	patch, err := json.Marshal(metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{ManagedFields: managers}})
	if err == nil {
		_, err = api.Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{})
	}
	if err != nil {
		m.AddNote(fmt.Sprintf("%s has lost its field managers: %v", name, err))
	}
}

// deleteVolume saves and deletes a PersistentVolume. Its data stays, because it is never released.
func (m *mover) deleteVolume(ctx context.Context, pv *corev1.PersistentVolume) error {
	if m.Saved == nil {
		m.Saved = &corev1.PersistentVolume{Spec: pv.Spec, ObjectMeta: metav1.ObjectMeta{
			Name: pv.Name, Labels: pv.Labels, Annotations: pv.Annotations, Finalizers: pv.Finalizers, OwnerReferences: pv.OwnerReferences,
		}}
		if err := m.save(ctx); err != nil {
			return err
		}
	}
	api := m.c.Kube.CoreV1().PersistentVolumes()
	err := api.Delete(ctx, pv.Name, metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(pv.UID))})
	if err == nil {
		_, err = api.Patch(ctx, pv.Name, types.MergePatchType, fmt.Appendf(nil, `{"metadata": {"uid": %q, "finalizers": null}}`, pv.UID), metav1.PatchOptions{})
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete PersistentVolume: %w", err)
	}
	return nil
}

// claimVolume creates the claim, or takes one that has no volume, and returns its new PersistentVolume.
func (m *mover) claimVolume(ctx context.Context) (*corev1.PersistentVolume, error) {
	namespace, name, _ := strings.Cut(m.Claim, "/")
	api := m.c.Kube.CoreV1().PersistentVolumeClaims(namespace)
	claim, err := api.Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		claim, err = api.Create(ctx, m.NewClaim(), metav1.CreateOptions{})
		if err == nil {
			restoreManagers(ctx, m, api, name, m.Shape.OfClaim.Managers)
		}
	case err == nil && claim.Spec.VolumeName == "":
		claim.Spec.VolumeName = m.Volume
		claim, err = api.Update(ctx, claim, metav1.UpdateOptions{})
	}
	switch {
	case apierrors.IsNotFound(err), apierrors.IsForbidden(err), apierrors.IsInvalid(err):
		return nil, refused{err}
	case err != nil:
		return nil, fmt.Errorf("create claim: %w", err)
	case claim.Spec.VolumeName != m.Volume:
		return nil, operation.ErrNoClaim
	}
	pv := &corev1.PersistentVolume{
		ObjectMeta: m.Shape.OfVolume.Named("", m.Volume),
		Spec: corev1.PersistentVolumeSpec{
			PersistentVolumeReclaimPolicy: m.Shape.Policy, AccessModes: claim.Spec.AccessModes, Capacity: claim.Spec.Resources.Requests,
			ClaimRef: &corev1.ObjectReference{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: namespace, Name: name, UID: claim.UID},
		},
	}
	metav1.SetMetaDataAnnotation(&pv.ObjectMeta, volumedir.ProvisionedBy, volumedir.Provisioner)
	if class := claim.Spec.StorageClassName; class != nil {
		pv.Spec.StorageClassName = *class
	}
	if m.Shape.HostPath {
		pv.Spec.HostPath = &corev1.HostPathVolumeSource{Type: new(corev1.HostPathDirectory)}
	} else {
		pv.Spec.Local = &corev1.LocalVolumeSource{}
	}
	return pv, nil
}

// refused is an ErrNoClaim with the reason of the API server.
type refused struct{ cause error }

func (r refused) Error() string { return "create claim: " + r.cause.Error() }

// Unwrap returns ErrNoClaim.
func (r refused) Unwrap() error { return operation.ErrNoClaim }

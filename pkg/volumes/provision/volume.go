package provision

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/sig-storage-lib-external-provisioner/v13/controller"

	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Names that are compatible with rancher/local-path-provisioner.
const (
	// classVolumeType and claimVolumeType are the annotations for the volume type: hostPath or
	// local.
	classVolumeType = "defaultVolumeType"
	claimVolumeType = "volumeType"
)

// directoryOf returns the name of the directory for a claim.
func directoryOf(o controller.ProvisionOptions) string {
	return volumedir.Name(o.PVName, o.PVC.Namespace, o.PVC.Name)
}

// nodePathOf returns "" for a class with the default directory.
func nodePathOf(class *storagev1.StorageClass) string {
	if class.Parameters[volumedir.NodePathParameter] == "" {
		return ""
	}
	return filepath.Clean(class.Parameters[volumedir.NodePathParameter])
}

// check returns an error if a claim is not supported.
func check(o controller.ProvisionOptions) error {
	if o.SelectedNodeName == "" {
		return fmt.Errorf("no node is selected: re-create StorageClass %s with volumeBindingMode %s", o.StorageClass.Name, storagev1.VolumeBindingWaitForFirstConsumer)
	}
	if o.PVC.Spec.Selector != nil {
		return errors.New("selectors are not supported")
	}
	if _, given := o.StorageClass.Parameters["pathPattern"]; given { // of local-path-provisioner
		return fmt.Errorf("parameter pathPattern of StorageClass %s is not supported", o.StorageClass.Name)
	}
	if _, given := o.StorageClass.Parameters[volumedir.NodePathParameter]; given {
		if err := nodepaths.Check(nodePathOf(o.StorageClass)); err != nil {
			return fmt.Errorf("parameter %s of StorageClass %s: %w", volumedir.NodePathParameter, o.StorageClass.Name, err)
		}
	}
	_, err := sourceOf(o, "")
	return err
}

// volumeOf returns the PersistentVolume for a directory on the selected node.
func volumeOf(o controller.ProvisionOptions, path string) (*corev1.PersistentVolume, error) {
	source, err := sourceOf(o, path)
	if err != nil {
		return nil, err
	}
	mode, policy := corev1.PersistentVolumeFilesystem, corev1.PersistentVolumeReclaimDelete
	if o.StorageClass.ReclaimPolicy != nil {
		policy = *o.StorageClass.ReclaimPolicy
	}
	pv := &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: o.PVName},
		Spec: corev1.PersistentVolumeSpec{
			PersistentVolumeReclaimPolicy: policy,
			AccessModes:                   o.PVC.Spec.AccessModes,
			VolumeMode:                    &mode,
			Capacity:                      corev1.ResourceList{corev1.ResourceStorage: o.PVC.Spec.Resources.Requests[corev1.ResourceStorage]},
			PersistentVolumeSource:        source,
		},
	}
	volumedir.Place(pv, o.SelectedNodeName, path)
	return pv, nil
}

// ShapeFor returns the shape of the volume that a claim would get on a node, or why it gets none.
func ShapeFor(claim *corev1.PersistentVolumeClaim, class *storagev1.StorageClass, node string) (volumedir.Shape, error) {
	o := controller.ProvisionOptions{PVC: claim, StorageClass: class, SelectedNodeName: node}
	pv, err := volumeOf(o, "")
	if err != nil {
		return volumedir.Shape{}, err
	}
	pv.Spec.StorageClassName = class.Name
	shape := volumedir.ShapeOf(pv)
	shape.NodePath = nodePathOf(class)
	return shape, check(o)
}

func sourceOf(o controller.ProvisionOptions, path string) (corev1.PersistentVolumeSource, error) {
	// The kubelet applies fsGroup only to the type local.
	kind := cmp.Or(o.PVC.Annotations[claimVolumeType], o.StorageClass.Annotations[classVolumeType], "local")
	switch strings.ToLower(kind) {
	case "hostpath":
		existing := corev1.HostPathDirectory
		return corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: path, Type: &existing}}, nil
	case "local":
		return corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: path}}, nil
	}
	return corev1.PersistentVolumeSource{}, fmt.Errorf("volume type %q is not supported: use hostPath or local", kind)
}

// released reports whether the data of a PersistentVolume must be removed.
func released(pv *corev1.PersistentVolume) bool {
	return pv.Annotations[volumedir.ProvisionedBy] == volumedir.Provisioner && pv.Status.Phase == corev1.VolumeReleased &&
		pv.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete
}

// removable returns an error if the data of a released PersistentVolume must not be removed: kelp
// did not create the directory, or another PersistentVolume uses it.
func removable(pv *corev1.PersistentVolume, all []*corev1.PersistentVolume) error {
	path := volumedir.PathOf(pv)
	if pv.Annotations[volumedir.NodeAnnotation] == "" || !strings.HasPrefix(filepath.Base(path), pv.Name+"_") {
		return fmt.Errorf("directory %q was not created by kelp, which deletes no such data: if you no longer need it, remove it yourself, then delete the PersistentVolume", path)
	}
	for _, other := range all {
		if used := volumedir.PathOf(other); other.Name != pv.Name && (used == path || strings.HasPrefix(used, path+"/")) {
			return fmt.Errorf("directory %s is also used by PersistentVolume %s", path, other.Name)
		}
	}
	return nil
}

// OriginOf describes the data of a released PersistentVolume for the trash.
func OriginOf(pv *corev1.PersistentVolume) volumedir.Origin {
	origin := volumedir.Origin{Reason: volumedir.ClaimDeleted, Shape: volumedir.ShapeOf(pv).Continuing(pv.Name), Until: time.Now()}
	if at, isReleased := volumedir.ReleasedAt(pv); isReleased { // the node may have been away since
		origin.Until = at
	}
	if claim := pv.Spec.ClaimRef; claim != nil {
		origin.Claim = claim.Namespace + "/" + claim.Name
	}
	return origin
}

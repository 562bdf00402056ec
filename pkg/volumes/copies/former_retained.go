package copies

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagehelpers "k8s.io/component-helpers/storage/volume"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// retainedVolume returns the PersistentVolume that keeps the directory of a former volume, or nil. An administrator
// may have removed its claimRef. That binds it to no waiting claim, because the scheduler has asked for a new volume.
func (f Facts) retainedVolume(former Former) *corev1.PersistentVolume {
	pv := f.volumeNamed(former.Volume)
	if pv == nil || former.Kind != Directory || former.State == Gone || volumedir.NodeOf(pv) != former.Node {
		return nil
	}
	if pv.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain || pv.DeletionTimestamp != nil {
		return nil
	}
	return pv
}

// fits reports whether Kubernetes binds a claim to a PersistentVolume that names it.
func fits(pv *corev1.PersistentVolume, claim *corev1.PersistentVolumeClaim) bool {
	isLargeEnough := pv.Spec.Capacity.Storage().Cmp(*claim.Spec.Resources.Requests.Storage()) >= 0
	return isLargeEnough && storagehelpers.CheckAccessModes(claim, pv)
}

// bindCommand returns the command that gives the retained PersistentVolume to the waiting claim.
func (f Former) bindCommand() string {
	namespace, name, _ := strings.Cut(f.Claim, "/")
	patch := fmt.Sprintf(`{"spec":{"claimRef":{"namespace":%q,"name":%q,"uid":%q}}}`, namespace, name, f.bindsTo)
	return fmt.Sprintf("kelp kubectl patch pv %s -p %s", printable.ShellWord(f.Volume), printable.ShellWord(patch))
}

// PromisedVolume returns the name of a PersistentVolume that a person has given to a claim that is not bound yet, or "".
func (f Facts) PromisedVolume(claim *corev1.PersistentVolumeClaim) string {
	for _, pv := range f.Volumes {
		if pv.Spec.ClaimRef.UID == claim.UID && pv.Name != "pvc-"+string(claim.UID) {
			return pv.Name
		}
	}
	return ""
}

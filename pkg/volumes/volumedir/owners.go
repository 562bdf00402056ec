package volumedir

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// OwnersAnnotation of a PersistentVolume contains the result of OwnersOf for its claim. It outlasts the claim, and
// follows the data into the trash.
const OwnersAnnotation = "backup.kelp.io/claim-owners"

// ownedByPod is the value of OwnersAnnotation for a claim that Kubernetes deletes together with its pod.
const ownedByPod = "pod"

// IsEphemeral reports whether a claim belongs to an ephemeral volume of a pod.
func IsEphemeral(claim *corev1.PersistentVolumeClaim) bool {
	pod := controllingPod(claim)
	return pod != "" && strings.HasPrefix(claim.Name, pod+"-")
}

// isScaledDown reports whether a StatefulSet has handed a claim to a pod that it removes.
func isScaledDown(claim *corev1.PersistentVolumeClaim) bool {
	pod := controllingPod(claim)
	return pod != "" && strings.HasSuffix(claim.Name, "-"+pod)
}

func controllingPod(claim *corev1.PersistentVolumeClaim) string {
	if owner := metav1.GetControllerOf(claim); owner != nil && owner.Kind == "Pod" {
		return owner.Name
	}
	return ""
}

// OwnersOf returns the value of OwnersAnnotation for a claim: the UIDs of the owners that may delete and replace it.
// A StatefulSet is no such owner, because it only replaces a claim that somebody else has deleted.
func OwnersOf(claim *corev1.PersistentVolumeClaim) string {
	if IsEphemeral(claim) || isScaledDown(claim) {
		return ownedByPod
	}
	var uids []string
	for _, owner := range claim.OwnerReferences {
		if owner.Kind != "StatefulSet" {
			uids = append(uids, string(owner.UID))
		}
	}
	return strings.Join(uids, " ")
}

// EndedWithPod reports whether the claim of the volume was ephemeral, or was deleted when its StatefulSet scaled down.
func (s Shape) EndedWithPod() bool { return s.OfVolume.Annotations[OwnersAnnotation] == ownedByPod }

// HadOwnersOf reports whether a claim has owners, and all of them have also owned the claim of the volume.
func (s Shape) HadOwnersOf(claim *corev1.PersistentVolumeClaim) bool {
	former := strings.Fields(s.OfVolume.Annotations[OwnersAnnotation])
	current := strings.Fields(OwnersOf(claim))
	for _, uid := range current {
		if !slices.Contains(former, uid) {
			return false
		}
	}
	return len(current) > 0
}

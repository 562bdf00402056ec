package kubelet

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/kubernetes/pkg/volume"
)

// writerCheck is Volumes.AdmitWriter.
type writerCheck func(*corev1.PersistentVolume, *corev1.Pod) bool

// wrap makes the containers of a pod wait while the check rejects it. The mount is not refused, because the pause after
// that would also hold up the pod with which a person deletes files.
func (admit writerCheck) wrap(mounter volume.Mounter, spec *volume.Spec, pod *corev1.Pod) volume.Mounter {
	pv := spec.PersistentVolume
	if admit == nil || pv == nil || pod.Name == "" { // a kubelet that starts knows only the UIDs, and mounts again later
		return mounter
	}
	admit(pv, pod) // after a restart, the containers of this pod are running already
	return volumeHeldByKelp{mounter, func() bool { return admit(pv, pod) }}
}

// volumeHeldByKelp is mounted for each pod with a claim. The kubelet's error has the name of this type, also if the
// Mounter inside has no path.
type volumeHeldByKelp struct {
	volume.Mounter
	isAdmitted func() bool
}

// GetPath returns "" while the pod is held. Then the kubelet does not create the container.
func (m volumeHeldByKelp) GetPath() string {
	if !m.isAdmitted() {
		return ""
	}
	return m.Mounter.GetPath()
}

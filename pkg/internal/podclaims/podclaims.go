package podclaims

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
)

// Predecessors is the annotation of a new pod with the UIDs of the pods that it replaces, and that were not
// terminating yet when it was created. Commas separate them.
const Predecessors = "kelp.io/predecessors"

// PossiblePredecessors is the annotation of the first pod of a new workload with the UIDs of the older pods that
// write to its claims. Helm and other tools rename a workload by creating the new one before they delete the old one.
const PossiblePredecessors = "kelp.io/possible-predecessors"

// StillWrites ends the event of a pod that waits for its predecessor. The kubelet's events have no field for that.
const StillWrites = "because it can still write to the volume"

// Replaces reports whether the annotation Predecessors of a pod names another pod.
func Replaces(pod *corev1.Pod, other types.UID) bool {
	return slices.Contains(strings.Split(pod.Annotations[Predecessors], ","), string(other))
}

// MayReplace reports whether the annotation PossiblePredecessors of a pod names another pod.
func MayReplace(pod *corev1.Pod, other types.UID) bool {
	return slices.Contains(strings.Split(pod.Annotations[PossiblePredecessors], ","), string(other))
}

// Mount is a place at which a container can write to a claim.
type Mount struct {
	// Claim is empty for an ephemeral volume, whose claim no other pod uses.
	Claim     string
	Container string
	// Path is that of the mount or the block device in the container.
	Path string
}

// Writable returns the writable mounts of claims in all containers of a pod, including its init containers.
func Writable(spec *corev1.PodSpec) (list []Mount) {
	claims := map[string]string{} // by the name of the volume
	for _, v := range spec.Volumes {
		switch {
		case v.Ephemeral != nil:
			claims[v.Name] = ""
		case v.PersistentVolumeClaim != nil && !v.PersistentVolumeClaim.ReadOnly:
			claims[v.Name] = v.PersistentVolumeClaim.ClaimName
		}
	}
	for c := range podutil.ContainerIter(spec, podutil.AllContainers) {
		for _, m := range c.VolumeMounts {
			if claim, found := claims[m.Name]; found && !m.ReadOnly {
				list = append(list, Mount{Claim: claim, Container: c.Name, Path: m.MountPath})
			}
		}
		for _, d := range c.VolumeDevices {
			if claim, found := claims[d.Name]; found {
				list = append(list, Mount{Claim: claim, Container: c.Name, Path: d.DevicePath})
			}
		}
	}
	return list
}

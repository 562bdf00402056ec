package volumedir

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
)

// OneNodeReason is the reason of the event with the OneNodeNotice.
const OneNodeReason = "VolumeOnOneNode"

// OneNodeNotice returns what to tell a claim whose access modes ask for several nodes, or "".
func OneNodeNotice(modes []corev1.PersistentVolumeAccessMode, node string) string {
	for _, mode := range modes {
		if mode == corev1.ReadWriteMany || mode == corev1.ReadOnlyMany {
			return fmt.Sprintf("the claim is %s, but its volume is on one node: all its pods run on node %s; to share it between nodes, use NFS or Longhorn", mode, node)
		}
	}
	return ""
}

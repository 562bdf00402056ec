package nodecache

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// The prefixes of annotations of kelp and flannel.
const kelpPrefix, flannelPrefix = "kelp.io/", "flannel.alpha.coreos.com/"

// trim returns a Node with the fields that components of kelp read. The condition Ready has only its
// status, because each heartbeat changes the rest.
func trim(o any) (any, error) {
	n, ok := o.(*corev1.Node)
	if !ok {
		return o, nil
	}
	kept := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{
			Name: n.Name, UID: n.UID, ResourceVersion: n.ResourceVersion, CreationTimestamp: n.CreationTimestamp,
			DeletionTimestamp: n.DeletionTimestamp, Finalizers: n.Finalizers, Labels: n.Labels,
		},
		Spec: n.Spec,
		Status: corev1.NodeStatus{
			Addresses: n.Status.Addresses, DaemonEndpoints: n.Status.DaemonEndpoints,
			NodeInfo: corev1.NodeSystemInfo{KubeletVersion: n.Status.NodeInfo.KubeletVersion},
		},
	}
	for key, value := range n.Annotations {
		if strings.HasPrefix(key, kelpPrefix) || strings.HasPrefix(key, flannelPrefix) {
			metav1.SetMetaDataAnnotation(&kept.ObjectMeta, key, value)
		}
	}
	for _, c := range n.Status.Conditions {
		if c.Type == corev1.NodeReady {
			kept.Status.Conditions = []corev1.NodeCondition{{Type: c.Type, Status: c.Status}}
		}
	}
	return kept, nil
}

package apis

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// NameLabel is upstream's label for the name of an application. It has the value ImageHolder for the pods in
// kube-system that keep images on standbys, and for their Secrets.
const (
	NameLabel   = "app.kubernetes.io/name"
	ImageHolder = "kelp-standby-images"
)

// IsImageHolder reports whether a pod only keeps images on a standby, and so is no workload.
func IsImageHolder(pod metav1.Object) bool {
	return pod.GetNamespace() == metav1.NamespaceSystem && pod.GetLabels()[NameLabel] == ImageHolder
}

package prefetch

import (
	"slices"

	"github.com/distribution/reference"
	corev1 "k8s.io/api/core/v1"
)

// maxListed is the number of images at which the kubelet cuts the list of its Node by default.
const maxListed = 50

// faultWithoutPod names an image that a node is known to lack, while it can get no holder.
func (h holder) faultWithoutPod(node *corev1.Node) string {
	listed := node.Status.Images
	if len(listed) == 0 || len(listed) >= maxListed {
		return ""
	}
	for _, image := range h.images {
		name, err := reference.ParseDockerRef(image.Reference)
		isIt := func(i corev1.ContainerImage) bool { return slices.Contains(i.Names, name.String()) }
		if err != nil || !slices.ContainsFunc(listed, isIt) {
			return "it does not list " + image.Reference + ", and pulls nothing while it is cordoned or not ready"
		}
	}
	return ""
}

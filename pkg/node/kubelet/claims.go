package kubelet

import (
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/internal/podclaims"
)

// ClaimPaths returns the paths at which a container of a pod has writable claims. It returns nothing for a pod
// that the kubelet does not know.
func (k *Kubelet) ClaimPaths(uid types.UID, container string) (paths []string) {
	running := k.running.Load()
	if running == nil {
		return nil
	}
	for _, pod := range running.GetPods() {
		if pod.UID != uid {
			continue
		}
		for _, m := range podclaims.Writable(&pod.Spec) {
			if m.Container == container {
				paths = append(paths, m.Path)
			}
		}
	}
	return paths
}

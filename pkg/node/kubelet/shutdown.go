package kubelet

import (
	"slices"

	"k8s.io/kubernetes/cmd/kubelet/app/options"
	"k8s.io/kubernetes/pkg/features"

	"github.com/kelp-project/kelp/pkg/internal/document"
)

// usesDefaultShutdown reports whether the user has left graceful node shutdown to kelp. Its periods are
// not in Configuration, because upstream rejects most mixtures of them with those of a user.
func usesDefaultShutdown(server *options.KubeletServer, dropIns []DropIn) bool {
	if on, set := server.FeatureGates[string(features.GracefulNodeShutdown)]; set && !on {
		return false
	}
	return !slices.ContainsFunc(dropIns, func(d DropIn) bool {
		doc, err := document.Parse(d.Path, d.Data)
		return err == nil && slices.ContainsFunc([]string{"shutdownGracePeriod", "shutdownGracePeriodByPodPriority"}, doc.Has)
	})
}

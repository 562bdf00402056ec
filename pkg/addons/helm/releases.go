package helm

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
)

// uninstallDelay lets helm uninstall, or the deletion of a namespace, finish before kelp acts.
const uninstallDelay = 10 * time.Second

// watchReleases returns an informer that processes HelmCharts again whose release was uninstalled or
// deleted with its namespace. Otherwise they would stay Deployed.
func (c *Controller) watchReleases(charts cache.Store) cache.SharedIndexInformer {
	informer := metadatainformer.NewFilteredMetadataInformer(c.metadata, secretsResource, metav1.NamespaceAll, 0, cache.Indexers{}, func(o *metav1.ListOptions) {
		o.LabelSelector = "owner=helm"
	}).Informer()
	kubewatch.OnChange(nil, informer, func(secret, after metav1.Object) {
		// Helm also deletes old revisions during an upgrade.
		if after != nil || slices.Contains([]string{superseded, failed}, secret.GetLabels()["status"]) {
			return
		}
		for _, o := range charts.List() {
			if chart, ok := o.(metav1.Object); ok && chart.GetName() == secret.GetLabels()["name"] {
				c.queue.AddAfter(types.NamespacedName{Namespace: chart.GetNamespace(), Name: chart.GetName()}, uninstallDelay)
			}
		}
	})
	return informer
}

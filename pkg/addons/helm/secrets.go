package helm

import (
	"context"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
)

// secretWatches watches the Secrets that contain values of charts, each on its own: there can be
// many others.
type secretWatches struct {
	client  metadata.Interface
	changed func(types.NamespacedName)
	all     sync.WaitGroup

	mu      sync.Mutex
	byChart map[types.NamespacedName]watched
}

// watched are the Secrets of a HelmChart.
type watched struct {
	secrets []string
	cancel  context.CancelFunc
}

func newSecretWatches(client metadata.Interface, changed func(types.NamespacedName)) *secretWatches {
	return &secretWatches{client: client, changed: changed, byChart: map[types.NamespacedName]watched{}}
}

// follow watches the Secrets of a HelmChart instead of those of the last call.
func (w *secretWatches) follow(ctx context.Context, chart types.NamespacedName, secrets []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	last := w.byChart[chart]
	if slices.Equal(last.secrets, secrets) {
		return
	}
	if last.cancel != nil {
		last.cancel()
	}
	delete(w.byChart, chart)
	if len(secrets) == 0 {
		return
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // it outlives the work on the chart
	w.byChart[chart] = watched{secrets, cancel}
	for _, name := range secrets {
		informer := metadatainformer.NewFilteredMetadataInformer(w.client, secretsResource, chart.Namespace, 0, cache.Indexers{}, func(o *metav1.ListOptions) {
			o.FieldSelector = fields.OneTermEqualSelector("metadata.name", name).String()
		}).Informer()
		kubewatch.Notify(nil, informer, func() { w.changed(chart) })
		w.all.Go(func() { informer.RunWithContext(ctx) })
	}
}

// stop ends all watches.
func (w *secretWatches) stop() {
	w.mu.Lock()
	for _, chart := range w.byChart {
		chart.cancel()
	}
	w.mu.Unlock()
	w.all.Wait()
}

// watchedSecrets returns the Secrets whose changes upgrade a release.
func watchedSecrets(c apis.HelmChart, config apis.HelmChartConfig) []string {
	var list []string
	for _, s := range slices.Concat(c.Spec.ValuesSecrets, config.Spec.ValuesSecrets) {
		if !s.IgnoreUpdates {
			list = append(list, s.Name)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

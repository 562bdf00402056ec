package helm

import (
	"cmp"
	"context"
	"os/exec"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/util/workqueue"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/readiness"
)

const (
	// workers is how many charts are installed at the same time. The process of each needs about
	// 100 MB.
	workers = 3
	// minRetry and maxRetry are the limits of the time between attempts.
	minRetry = time.Second
	maxRetry = 2 * time.Minute
	// lateRetry is the time between attempts if only a change is likely to help.
	lateRetry = time.Hour
)

// Options are the options of New.
type Options struct {
	// Kubeconfig must have administrator rights, which charts get, too.
	Kubeconfig string
	// HostsDir is containerd's hosts directory, with mirrors and credentials for OCI charts.
	HostsDir string
	// ClusterDomain is the DNS domain of Services, by default cluster.local.
	ClusterDomain string
	// Servers returns the API servers as host:port.
	Servers func(context.Context, kubernetes.Interface) ([]string, error)
	// Command returns a command that calls release.Serve.
	Command func(context.Context) (*exec.Cmd, error)
}

// Controller installs the charts of HelmCharts.
type Controller struct {
	opts  Options
	ready readiness.Result

	// The fields below are set by Run.

	*connection
	queue   workqueue.TypedRateLimitingInterface[types.NamespacedName]
	running *operations
	secrets *secretWatches
}

// New returns a controller that is not running yet.
func New(opts Options) *Controller { return &Controller{opts: opts} }

// Ready returns nil when HelmCharts have been listed.
func (c *Controller) Ready(context.Context) error {
	return c.ready.Err("HelmCharts have not been listed yet")
}

// Run installs, upgrades and uninstalls charts until ctx is done. It can be called again.
func (c *Controller) Run(ctx context.Context) error {
	var err error
	if c.connection, err = connect(c.opts.Kubeconfig, c.opts.Servers); err != nil {
		return err
	}
	if err := c.awaitKinds(ctx); err != nil {
		return nil //nolint:nilerr // ctx is done
	}
	limiter := workqueue.NewTypedItemExponentialFailureRateLimiter[types.NamespacedName](minRetry, maxRetry)
	c.queue = workqueue.NewTypedRateLimitingQueue(limiter) // without a name, it has no metrics to update
	c.running = &operations{cancel: map[types.NamespacedName]context.CancelFunc{}}
	c.secrets = newSecretWatches(c.metadata, c.changed)
	var all sync.WaitGroup
	defer c.secrets.stop()
	defer all.Wait()
	defer c.queue.ShutDown()

	factory := metadatainformer.NewSharedInformerFactory(c.metadata, 0)
	var watches kubewatch.Group
	for _, resource := range []schema.GroupVersionResource{apis.HelmCharts, apis.HelmChartConfigs} {
		kubewatch.OnChange(&watches, factory.ForResource(resource).Informer(), c.objectChanged)
	}
	releases := c.watchReleases(factory.ForResource(apis.HelmCharts).Informer().GetStore())
	all.Go(func() { releases.RunWithContext(ctx) })
	defer watches.Stop()
	watches.Start(ctx, kubewatch.Metadata(factory))
	c.ready.Set(nil)
	defer c.ready.Reset()
	kubewatch.Work(ctx, c.queue, workers, c.process)
	return nil
}

// awaitKinds waits until the API server serves HelmCharts. Their definition is a packaged manifest.
func (c *Controller) awaitKinds(ctx context.Context) error {
	return poll.Retry(ctx, "", poll.Backoff{Min: minRetry / 4, Max: 10 * time.Second}, func(context.Context) error {
		_, err := c.kube.Discovery().ServerResourcesForGroupVersion(apis.Helm.String())
		return err
	})
}

// changed processes a HelmChart at once, even if it is waiting for another attempt.
func (c *Controller) changed(key types.NamespacedName) {
	c.queue.Forget(key)
	c.queue.Add(key)
}

// replaced is like changed for a HelmChart or its HelmChartConfig. It cancels an operation in progress,
// which can wait for a hook that the change repairs. The operation that follows must not be canceled.
func (c *Controller) replaced(key types.NamespacedName) {
	c.running.stop(key)
	c.changed(key)
}

// process reconciles a HelmChart of the queue, and schedules the next attempt.
func (c *Controller) process(ctx context.Context, key types.NamespacedName) {
	ctx, cancel := c.running.start(ctx, key)
	defer cancel()
	again, err := c.reconcile(ctx, key)
	switch {
	case ctx.Err() != nil: // a changed HelmChart is in the queue again
	case err != nil:
		c.queue.AddRateLimited(key)
	default:
		c.queue.Forget(key)
		if again > 0 {
			c.queue.AddAfter(key, again)
		}
	}
}

// operations can cancel what workers do.
type operations struct {
	mu     sync.Mutex
	cancel map[types.NamespacedName]context.CancelFunc
}

// start returns the context for work on a HelmChart, and the function to call at its end.
func (o *operations) start(ctx context.Context, key types.NamespacedName) (inner context.Context, end func()) {
	inner, cancel := context.WithCancel(ctx)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.cancel[key] = cancel
	return inner, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.cancel, key)
		cancel()
	}
}

// stop cancels the work on a HelmChart.
func (o *operations) stop(key types.NamespacedName) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if cancel := o.cancel[key]; cancel != nil {
		cancel()
	}
}

// objectChanged processes a HelmChart or HelmChartConfig, unless only its status or managed fields have
// changed.
func (c *Controller) objectChanged(before, after metav1.Object) {
	if kubewatch.SameSpec(before, after) && before.GetDeletionTimestamp().Equal(after.GetDeletionTimestamp()) {
		return
	}
	o := cmp.Or(after, before)
	c.replaced(types.NamespacedName{Namespace: o.GetNamespace(), Name: o.GetName()})
}

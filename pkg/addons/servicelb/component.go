package servicelb

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/readiness"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/node/floating"
)

const (
	// batchPeriod is how long changes are collected, such as those of a rollout.
	batchPeriod = 100 * time.Millisecond
	// retryInterval is the time between attempts for a Service that waits or has waited for a port.
	// There is no event when a process opens or closes a port.
	retryInterval = 10 * time.Second
)

// Options are the options of New.
type Options struct {
	// Kubeconfig is the kubeconfig of kelp, which can send requests to nodes.
	Kubeconfig string
	Nodes      *nodecache.Cache
	// Servers returns the API servers as host:port.
	Servers func(context.Context, kubernetes.Interface) ([]string, error)
}

// Controller gives Services of type LoadBalancer the nodes' addresses.
type Controller struct {
	cfg    config.Config
	opts   Options
	client kubernetes.Interface
	ready  readiness.Result

	services corelisters.ServiceLister
	nodes    corelisters.NodeLister
	slices   cache.Indexer // has sliceIndex
	reports  *reports
	settled  settled
	plan     *floating.Store // nil without network.loadBalancerAddresses
}

// New returns a controller that is not yet running.
func New(cfg config.Config, opts Options) *Controller {
	return &Controller{cfg: cfg, opts: opts}
}

// Ready returns nil when Services, nodes and endpoints have been listed.
func (c *Controller) Ready(context.Context) error {
	return c.ready.Err("services have not been listed yet")
}

// Run updates the status of Services until ctx is done.
func (c *Controller) Run(ctx context.Context) error {
	clients, err := kubeclient.Connect(c.opts.Kubeconfig, "kelp-servicelb")
	if err != nil {
		return err
	}
	c.client = clients.Kube
	nodeAPI, err := peer.NewNodes(clients.Config, func(ctx context.Context) ([]string, error) { return c.opts.Servers(ctx, c.client) })
	if err != nil {
		return err
	}
	changed := wakeup.New()
	c.reports = &reports{client: nodeAPI, pods: c.client, maxAge: reportAge, late: changed.Send}
	defer c.reports.running.Wait()
	stop, err := c.watch(ctx, changed.Send)
	if err != nil {
		return err
	}
	defer stop()
	defer c.openPlan(ctx, changed.Send)()
	c.ready.Set(nil)
	loop := poll.Loop{Changed: changed, Settle: batchPeriod, Backoff: poll.Backoff{Min: retryInterval}, Warning: "failed to update load balancer addresses"}
	return loop.RunTimed(ctx, c.update)
}

// watch starts the watches, and returns when all objects have been listed. It calls changed only for
// changes on which addresses depend: a rollout of a Deployment is none.
func (c *Controller) watch(ctx context.Context, changed func()) (stop func(), err error) {
	nodes, err := c.opts.Nodes.Open(ctx)
	if err != nil {
		return nil, err
	}
	balanced := informers.NewSharedInformerFactoryWithOptions(c.client, 0, informers.WithTransform(kubeclient.WithoutManagedFields), informers.WithTweakListOptions(func(o *metav1.ListOptions) {
		o.FieldSelector = fields.OneTermNotEqualSelector("spec.type", string(corev1.ServiceTypeClusterIP)).String() // those with node ports
	}))
	endpoints := informers.NewSharedInformerFactoryWithOptions(c.client, 0, informers.WithTransform(trimSlice))
	var watches kubewatch.Group
	stop = func() {
		watches.Stop()
		nodes.Close()
	}
	services, slices := balanced.Core().V1().Services(), endpoints.Discovery().V1().EndpointSlices().Informer()
	c.services, c.nodes, c.slices = services.Lister(), nodes.Lister(), slices.GetIndexer()
	if err := slices.AddIndexers(sliceIndex); err != nil {
		stop()
		return nil, fmt.Errorf("index endpoints: %w", err)
	}
	nodes.OnChange(&watches, changed)
	kubewatch.Notify(&watches, services.Informer(), changed)
	kubewatch.OnChange(&watches, slices, func(before, after *discoveryv1.EndpointSlice) {
		if c.matters(before, after) {
			changed()
		}
	})
	watches.Start(ctx, balanced, endpoints)
	return stop, nil
}

func (c *Controller) update(ctx context.Context) (time.Duration, error) {
	waiting, err := c.sync(ctx)
	if waiting {
		return retryInterval, err
	}
	return 0, err
}

package certificates

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/readiness"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// batchPeriod is how long changes are collected, such as those of an application with several
// Ingresses.
const batchPeriod = 200 * time.Millisecond

// Controller provides certificates for host names.
type Controller struct {
	kubeconfig string
	settings   *latest.Value[config.ACME]
	// changed wakes the loop that publishes certificates, and due the one that orders them.
	changed, due wakeup.Signal
	ready        readiness.Result
	message      atomic.Pointer[string]

	client  kubernetes.Interface
	objects metadata.Interface
	catalog *catalog
	solver  *solver

	publishing sync.Mutex // held from reading the stored certificates until the new ones are stored

	checked check // belongs to the loop that publishes certificates

	// The remaining fields belong to the loop that orders certificates.

	records  *dnsRecords
	renewals map[string]renewInfo // by host name
	pending  map[string]bool      // host names that may need a request before the next check of all
	result   *change              // of the last order, nil if it is stored
}

// New returns a Controller that is not running. The kubeconfig is that of kelp, which has
// administrator rights.
func New(kubeconfig string, settings config.ACME) *Controller {
	return &Controller{kubeconfig: kubeconfig, settings: latest.Of(settings), changed: wakeup.New(), due: wakeup.New()}
}

// Apply applies changed settings.
func (c *Controller) Apply(_ context.Context, cfg config.Config) error {
	c.settings.Set(cfg.Gateway.ACME)
	c.changed.Send()
	return nil
}

// Ready returns nil when the host names have been listed.
func (c *Controller) Ready(context.Context) error {
	return c.ready.Err("host names have not been listed yet")
}

// Message returns how many orders have failed, or "" if there are none.
func (c *Controller) Message() string {
	return ptr.Deref(c.message.Load(), "")
}

// Run provides certificates until ctx is done. It can be called again.
func (c *Controller) Run(ctx context.Context) error {
	clients, err := kubeclient.Connect(c.kubeconfig, "kelp-gateway-certificates")
	if err != nil {
		return err
	}
	c.client, c.objects = clients.Kube, clients.Metadata
	return c.run(ctx)
}

func (c *Controller) run(ctx context.Context) error {
	defer c.ready.Reset()
	defer c.message.Store(nil)
	c.reset()
	factory := informers.NewSharedInformerFactoryWithOptions(c.client, 0, informers.WithNamespace(routing.Namespace), informers.WithTransform(trim))
	var watches kubewatch.Group
	defer watches.Stop()
	kubewatch.OnChange(&watches, factory.Core().V1().Secrets().Informer(), func(before, after *corev1.Secret) {
		c.catalog.set(cmp.Or(after, before).Name, after)
		c.changed.Send()
	})
	if !watches.Start(ctx, factory) {
		return nil // ctx is done
	}
	c.ready.Set(nil)
	backoff := poll.Backoff{Min: retryInterval}
	ordering := poll.Loop{Changed: c.due, Backoff: backoff, Warning: "failed to process certificate orders"}
	publishing := poll.Loop{Changed: c.changed, Settle: batchPeriod, Backoff: backoff, Warning: "failed to publish certificates"}
	var orders errgroup.Group
	orders.Go(func() error { return ordering.RunTimed(ctx, c.order) })
	return errors.Join(publishing.RunTimed(ctx, c.update), orders.Wait())
}

// reset forgets the state of the last run.
func (c *Controller) reset() {
	c.catalog, c.solver, c.checked = newCatalog(), newSolver(c.client), check{}
	c.records = newDNSRecords(c.client)
	c.renewals, c.pending, c.result = map[string]renewInfo{}, map[string]bool{}, nil
}

// now returns a view without host names.
func (c *Controller) now() view {
	settings, _, _ := c.settings.Peek()
	return view{now: time.Now(), acme: settings}
}

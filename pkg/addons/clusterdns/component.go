package clusterdns

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"
	corelisters "k8s.io/client-go/listers/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

const (
	// fieldManager owns the fields that this package sets.
	fieldManager = "kelp-cluster-dns"
	// batchPeriod is how long changes of nodes are collected.
	batchPeriod = 200 * time.Millisecond
	// resyncInterval is for changes of objects that are not watched, such as the pods of CoreDNS.
	resyncInterval = time.Minute
	// retryInterval is the time between attempts after an error.
	retryInterval = 10 * time.Second
)

// Options are the options of New.
type Options struct {
	Kubeconfig string
	Nodes      *nodecache.Cache
	// Skipped reports whether the operator manages CoreDNS. Then it does not change.
	Skipped func() bool
}

// Controller adapts CoreDNS to the nodes.
type Controller struct {
	opts   Options
	client kubernetes.Interface
	nodes  corelisters.NodeLister
	status atomic.Pointer[error] // result of the last sync
}

// New returns a Controller that is not running.
func New(opts Options) *Controller { return &Controller{opts: opts} }

// Ready returns nil if the names of nodes are up to date.
func (c *Controller) Ready(context.Context) error {
	if status := c.status.Load(); status != nil {
		return *status
	}
	return errors.New("nodes have not been listed yet")
}

// Run adapts CoreDNS until ctx is done. It can be called again.
func (c *Controller) Run(ctx context.Context) error {
	defer c.status.Store(nil)
	var err error
	if c.client, err = kubeclient.New(c.opts.Kubeconfig); err != nil {
		return err
	}
	nodes, err := c.opts.Nodes.Open(ctx)
	if err != nil {
		return err
	}
	defer nodes.Close()
	c.nodes = nodes.Lister()
	changed := wakeup.New()
	nodes.OnChange(nil, changed.Send)
	if nodes.WaitForSync(ctx) != nil {
		return nil // ctx is done
	}
	changed.Loop(ctx, batchPeriod, c.update)
	return nil
}

func (c *Controller) update(ctx context.Context) (again time.Duration) {
	err := c.sync(ctx)
	if ctx.Err() != nil || apierrors.IsConflict(err) {
		return batchPeriod // CoreDNS has changed meanwhile
	}
	c.status.Store(&err)
	if err != nil {
		log.G(ctx).WithError(err).WithField("retry", retryInterval).Warn("failed to adapt CoreDNS to the nodes")
		return retryInterval
	}
	return resyncInterval
}

func (c *Controller) sync(ctx context.Context) error {
	if c.opts.Skipped() {
		return nil
	}
	nodes, err := c.nodes.List(labels.Everything())
	if err != nil {
		return fmt.Errorf("list nodes: %w", err)
	}
	return errors.Join(c.writeNames(ctx, nodes), c.distribute(ctx, nodes))
}

package clusterdns

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"
	corelisters "k8s.io/client-go/listers/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/readiness"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

const (
	// fieldManager owns the fields that this package sets.
	fieldManager = "kelp-cluster-dns"
	// batchPeriod is how long changes of nodes are collected.
	batchPeriod = 200 * time.Millisecond
	// resyncInterval is for changes of objects that are not watched, such as the Deployment.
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
	ready  readiness.Result
}

// New returns a Controller that is not running.
func New(opts Options) *Controller { return &Controller{opts: opts} }

// Ready returns nil if the names of nodes are up to date.
func (c *Controller) Ready(context.Context) error {
	return c.ready.Err("nodes have not been listed yet")
}

// Run adapts CoreDNS until ctx is done. It can be called again.
func (c *Controller) Run(ctx context.Context) error {
	defer c.ready.Reset()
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
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() { c.watchCustom(ctx, changed.Send) })
	loop := poll.Loop{
		Every: resyncInterval, Changed: changed, Settle: batchPeriod,
		Backoff: poll.Backoff{Min: retryInterval}, Warning: "failed to adapt CoreDNS to the nodes",
	}
	return loop.RunTimed(ctx, c.update)
}

func (c *Controller) update(ctx context.Context) (time.Duration, error) {
	err := c.sync(ctx)
	if ctx.Err() != nil || apierrors.IsConflict(err) {
		return batchPeriod, nil // CoreDNS has changed meanwhile
	}
	c.ready.Set(err)
	return 0, err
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

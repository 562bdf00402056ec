package ingress

import (
	"context"
	"sync"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/readiness"
)

// workers is the number of objects that are processed at the same time.
const workers = 4

// Options are the options of New.
type Options struct {
	// Kubeconfig is the kubeconfig of kelp, which has administrator rights.
	Kubeconfig string
	// ClusterDomain is the DNS domain of Services.
	ClusterDomain string
	// Config has the current settings of the gateway.
	Config *latest.Value[config.Gateway]
}

// Controller publishes routing documents for Ingresses, and writes their status.
type Controller struct {
	opts  Options
	ready readiness.Result
}

// New returns a Controller that is not running.
func New(opts Options) *Controller { return &Controller{opts: opts} }

// Ready returns nil when Ingresses and what they refer to have been listed.
func (c *Controller) Ready(context.Context) error {
	return c.ready.Err("ingresses have not been listed yet")
}

func (c *Controller) connect() (kubeclient.Set, error) {
	return kubeclient.Connect(c.opts.Kubeconfig, "kelp-ingress")
}

// Run publishes documents until ctx is done. It can be called again.
func (c *Controller) Run(ctx context.Context) error {
	all, err := c.connect()
	if err != nil {
		return err
	}
	if err := traefik.Install(ctx, all.Dynamic); err != nil {
		return err
	}
	r, stop, err := watch(ctx, all)
	if err != nil {
		return err
	}
	defer stop()
	defer r.queue.ShutDown()
	r.domain, r.config = c.opts.ClusterDomain, c.opts.Config
	err = r.updateSettings(ctx) // first, so that a new leader publishes nothing without them
	if ctx.Err() != nil {       // the caches are incomplete
		return nil
	}
	if err != nil {
		return err
	}
	var following sync.WaitGroup
	defer following.Wait()
	following.Go(func() { r.followConfig(ctx) })
	c.ready.Set(nil)
	defer c.ready.Reset()
	kubewatch.Work(ctx, r.queue, workers, r.process)
	return nil
}

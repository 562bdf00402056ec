package ingress

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
)

// workers is the number of objects that are processed at the same time.
const workers = 4

// Options are the options of New.
type Options struct {
	// Kubeconfig is the kubeconfig of kelp, which has administrator rights.
	Kubeconfig string
	// ClusterDomain is the DNS domain of Services.
	ClusterDomain string
}

// Controller publishes routing documents for Ingresses, and writes their status.
type Controller struct {
	opts  Options
	ready atomic.Bool
}

// New returns a Controller that is not running.
func New(opts Options) *Controller { return &Controller{opts: opts} }

// Ready returns nil when Ingresses and what they refer to have been listed.
func (c *Controller) Ready(context.Context) error {
	if !c.ready.Load() {
		return errors.New("ingresses have not been listed yet")
	}
	return nil
}

func (c *Controller) connect() (kubernetes.Interface, metadata.Interface, error) {
	config, err := kubeclient.Config(c.opts.Kubeconfig)
	if err != nil {
		return nil, nil, err
	}
	config.UserAgent = "kelp-ingress"
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, nil, fmt.Errorf("create client: %w", err)
	}
	names, err := metadata.NewForConfig(config)
	if err != nil {
		return nil, nil, fmt.Errorf("create metadata client: %w", err)
	}
	return client, names, nil
}

// Run publishes documents until ctx is done. It can be called again.
func (c *Controller) Run(ctx context.Context) error {
	client, names, err := c.connect()
	if err != nil {
		return err
	}
	r, stop, err := watch(ctx, client, names)
	if err != nil {
		return err
	}
	defer stop()
	r.domain = c.opts.ClusterDomain
	c.ready.Store(true)
	defer c.ready.Store(false)
	var running sync.WaitGroup
	for range workers {
		running.Go(func() {
			for r.next(ctx) {
			}
		})
	}
	<-ctx.Done()
	r.queue.ShutDown()
	running.Wait()
	return nil
}

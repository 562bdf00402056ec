package ingress

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"

	"github.com/kelp-project/kelp/pkg/addons/gateway/traefik"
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
	if c.ready.Load() {
		return nil
	}
	return errors.New("ingresses have not been listed yet")
}

// clients are the clients of the API server.
type clients struct {
	kube     kubernetes.Interface
	metadata metadata.Interface
	dynamic  dynamic.Interface
}

func (c *Controller) connect() (all clients, err error) {
	config, err := kubeclient.Config(c.opts.Kubeconfig)
	if err != nil {
		return all, err
	}
	config.UserAgent = "kelp-ingress"
	var problems [3]error
	all.kube, problems[0] = kubernetes.NewForConfig(config)
	all.metadata, problems[1] = metadata.NewForConfig(config)
	all.dynamic, problems[2] = dynamic.NewForConfig(config)
	if err := errors.Join(problems[:]...); err != nil {
		return all, fmt.Errorf("create clients: %w", err)
	}
	return all, nil
}

// Run publishes documents until ctx is done. It can be called again.
func (c *Controller) Run(ctx context.Context) error {
	all, err := c.connect()
	if err != nil {
		return err
	}
	if err := traefik.Install(ctx, all.dynamic); err != nil {
		return err
	}
	r, stop, err := watch(ctx, all)
	if err != nil {
		return err
	}
	defer stop()
	r.domain = c.opts.ClusterDomain
	if ctx.Err() != nil { // the caches are incomplete
		r.queue.ShutDown()
		return nil
	}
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

package gatewayapi

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/log"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"sigs.k8s.io/gateway-api/pkg/client/clientset/versioned"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/placeholder"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/readiness"
)

// fieldManager owns the fields that this package sets.
const fieldManager = placeholder.GatewayAPIManager

// className is the name of the GatewayClass that kelp creates.
const className = "kelp"

// batchPeriod is how long changes are collected.
const batchPeriod = 100 * time.Millisecond

// Options are the options of New.
type Options struct {
	// Kubeconfig is the kubeconfig of kelp, which has administrator rights.
	Kubeconfig string
	// Addresses returns the addresses that Gateways can have for themselves.
	Addresses func() []config.AddressRange
}

// Controller publishes routing documents for Gateways, and writes the statuses of the objects.
type Controller struct {
	opts  Options
	ready readiness.Result
}

// New returns a Controller that is not running.
func New(opts Options) *Controller { return &Controller{opts: opts} }

// Ready returns nil when the Gateway API is installed, and its objects have been listed.
func (c *Controller) Ready(context.Context) error {
	return c.ready.Err("gateways have not been listed yet")
}

// clients are the clients of the API server.
type clients struct {
	kube     kubernetes.Interface
	gateway  versioned.Interface
	metadata metadata.Interface
	dynamic  dynamic.Interface
}

func connect(kubeconfig string) (clients, error) {
	all, err := kubeclient.Connect(kubeconfig, fieldManager)
	if err != nil {
		return clients{}, err
	}
	gateway, err := versioned.NewForConfig(all.Config)
	if err != nil {
		return clients{}, fmt.Errorf("create client of the Gateway API: %w", err)
	}
	return clients{kube: all.Kube, gateway: gateway, metadata: all.Metadata, dynamic: all.Dynamic}, nil
}

// Run installs the Gateway API, and publishes documents until ctx is done. It can be called again.
func (c *Controller) Run(ctx context.Context) error {
	defer c.ready.Reset()
	client, err := connect(c.opts.Kubeconfig)
	if err != nil {
		return err
	}
	if err := client.install(ctx); err != nil {
		return err
	}
	for ctx.Err() == nil {
		served, err := client.served(ctx)
		if err != nil {
			return err
		}
		if err := c.serve(ctx, client, served); err != nil {
			return err
		}
	}
	return nil
}

// serve publishes documents until ctx is done, or the API server serves other kinds.
func (c *Controller) serve(ctx context.Context, client clients, served api) error {
	ctx, stop := context.WithCancel(ctx)
	var discovery sync.WaitGroup
	defer discovery.Wait()
	defer stop()
	var tooOld error
	missing := served.missing()
	if len(missing) > 0 && !slices.Equal(missing, []string{tlsRoutes}) {
		tooOld = health.Ignored("a part of the installed Gateway API", "kelp needs a newer version of "+strings.Join(missing, ", "), "upgrade the Gateway API")
		log.G(ctx).WithField("version", served.version).WithField("name", missing).Warn("installed Gateway API is too old; upgrade it, or delete its CustomResourceDefinitions")
	}
	health.Report(ctx, health.InputIgnored, tooOld)
	if err := client.createClass(ctx, served); err != nil {
		return err
	}
	discovery.Go(func() {
		defer stop()
		client.repairUntilChange(ctx, served)
	})
	cached := newCluster(client, served, c.opts.Addresses)
	defer cached.watches.Stop()
	if err := cached.watchKinds(ctx, baseResources); err != nil && ctx.Err() == nil {
		return err
	}
	c.ready.Set(nil)
	loop := poll.Loop{Changed: cached.changed, Settle: batchPeriod, Backoff: poll.Backoff{Min: retryInterval}, Warning: "failed to update gateway configuration"}
	return loop.RunTimed(ctx, cached.update)
}

package shutdown

import (
	"context"
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

const (
	// leaveTimeout limits all that happens before the first pod stops.
	leaveTimeout = 25 * time.Second
	// apiTimeout is how long a shutdown waits for an API that does not respond.
	apiTimeout = 5 * time.Second
)

// Options connect a Coordinator with the other parts of a machine.
type Options struct {
	Node             string
	ContainerdSocket string
	// ClusterDNS and ClusterDomain are the settings with which pods resolve names.
	ClusterDNS    []netip.Addr
	ClusterDomain string
	// AwaitImages returns when the image of sandboxes is imported, or will not be soon.
	AwaitImages func(context.Context)
	// HandOver returns when other machines have the floating addresses of Services, or cannot take them.
	HandOver func(context.Context)
	// KeepSandboxes makes the runtime skip the removal of sandboxes until its context ends. It is nil if another
	// program runs the containers or the pod network, which may keep state on the disk or elsewhere.
	KeepSandboxes func(ctx context.Context, exceptOfPods sets.Set[types.UID])
	// Restart restarts the process.
	Restart func()
}

// Coordinator acts at a shutdown of the machine. Attach connects it to a kubelet.
type Coordinator struct {
	opts   Options
	client kubernetes.Interface
	plan   atomic.Pointer[plan] // nil until a shutdown begins
	hurry  wakeup.Signal        // receives when the only node stops a container that lingers
}

// Run shortens the shutdown of the only node, and returns when ctx is done at the latest.
func (c *Coordinator) Run(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-c.hurry:
		if err := killLingering(ctx, c.opts.ContainerdSocket); err != nil && ctx.Err() == nil {
			log.G(ctx).WithError(err).Warn("failed to stop gateway and DNS early")
		}
	}
}

// begin returns when the kubelet may stop the pods.
func (c *Coordinator) begin(ofKubelet context.Context) {
	ctx, cancel := context.WithTimeout(ofKubelet, leaveTimeout)
	defer cancel()
	log.G(ctx).Info("machine is shutting down")
	c.plan.Store(&plan{})
	err := poll.Until(ctx, apiTimeout, c.makePlan)
	if p := c.plan.Load(); p.alone {
		if c.opts.KeepSandboxes != nil { // No other node sends packets to the addresses of these pods.
			c.opts.KeepSandboxes(ofKubelet, p.ending)
		}
		return
	}
	// The addresses come first: with externalTrafficPolicy Local, a node without ready pods drops packets.
	c.opts.HandOver(ctx)
	if err == nil {
		err = leaveServices(ctx, c.client, c.opts.Node)
	}
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to remove node from its Services, stopping pods")
		return
	}
	log.G(ctx).Info("removed node from its Services, stopping pods")
}

func (c *Coordinator) makePlan(ctx context.Context) error {
	nodes, err := c.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{Limit: 2})
	if err != nil {
		return fmt.Errorf("list nodes: %w", err)
	}
	pods, err := podsOf(ctx, c.client, c.opts.Node)
	if err != nil {
		return err
	}
	c.plan.Store(planFor(pods, len(nodes.Items) < 2))
	return nil
}

// cancel undoes begin. Only a new kubelet starts the pods that this one has stopped.
func (c *Coordinator) cancel(ctx context.Context) {
	if c.plan.Load() != nil {
		log.G(ctx).Info("shutdown was canceled, restarting to start pods again")
		c.opts.Restart()
	}
}

// stopping is called when the kubelet stops a container. It would restart one that is killed earlier.
func (c *Coordinator) stopping(namespace, container string) {
	if p := c.plan.Load(); p != nil && p.alone && lingers(namespace, container) {
		c.hurry.Send()
	}
}

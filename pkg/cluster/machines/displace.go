package machines

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
)

// probeTimeout is how long a machine may take to respond.
const probeTimeout = 2 * time.Second

// The reasons for which an unreachable machine stays.
var (
	errHeard   = errors.New("it was in contact a moment ago")
	errVolumes = errors.New("it has volumes")
)

// Displace removes the ephemeral machines that have an address of a machine that joins, if they are
// gone. One that responds stays, and the registry then rejects the new one. For others that must stay,
// Displace returns a registry.RejectedError.
func (e *Ephemeral) Displace(ctx context.Context, want registry.Request, providerID string) error {
	if !slices.ContainsFunc(want.Addresses, func(a netip.Addr) bool {
		m, _ := e.opts.Machines.ByNodeAddress(a)
		return m.Ephemeral()
	}) {
		return nil
	}
	found, err := registry.InTheWay(ctx, e.opts.Documents, want, providerID, e.now())
	if err != nil || len(found) == 0 {
		return err
	}
	c, err := e.observe(ctx)
	if err != nil || slices.ContainsFunc(found, func(m registry.Machine) bool { return c.responds(ctx, m) }) {
		return err
	}
	for _, m := range found {
		switch {
		case !unreachable(c.nodes[m.Name]) || e.now().Sub(m.Since).Abs() < noticeDelay: // kelp may be starting there
			err = errHeard
		default: // also if most nodes are unreachable: the join shows that the network works
			err = c.remove(ctx, m, noticeDelay, "node "+want.Name+" joins with its address")
		}
		taken := fmt.Sprintf("ephemeral node %s has the address of this machine and does not respond, but %v", m.Name, err)
		switch {
		case errors.Is(err, errHeard):
			return &registry.RejectedError{Temporary: true, Reason: taken + ": wait a minute"}
		case errors.Is(err, errVolumes):
			return &registry.RejectedError{Reason: taken + ": if it is lost, run kelp node evict " + m.Name + " on a server"}
		case err != nil:
			return err
		}
	}
	return nil
}

// observation is what one decision about ephemeral machines knows of the cluster.
type observation struct {
	*Ephemeral
	nodes map[string]*corev1.Node
	kube  kubernetes.Interface // nil until a machine is to be removed
}

func (e *Ephemeral) observe(ctx context.Context) (*observation, error) {
	cache, err := e.opts.Nodes.Open(ctx)
	if err != nil {
		return nil, err
	}
	defer cache.Close()
	if err := cache.WaitForSync(ctx); err != nil {
		return nil, err
	}
	list, err := cache.Lister().List(labels.Everything())
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	c := &observation{Ephemeral: e, nodes: map[string]*corev1.Node{}}
	for _, n := range list {
		c.nodes[n.Name] = n
	}
	return c, nil
}

// responds reports whether kelp runs on a machine, even if its kubelet does not.
func (c *observation) responds(ctx context.Context, m registry.Machine) bool {
	return slices.ContainsFunc(m.Addresses, func(a netip.Addr) bool {
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		return c.opts.Responds(ctx, m, a)
	})
}

// remove evicts a machine and deletes its Node. It returns errHeard if the kubelet reports, or has
// renewed its lease within quiet, and errVolumes if the machine has volumes.
func (c *observation) remove(ctx context.Context, m registry.Machine, quiet time.Duration, reason string) (err error) {
	if c.kube == nil {
		if c.kube, err = c.opts.Connect(); err != nil {
			return err
		}
	}
	lease, err := c.kube.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, m.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
	case err != nil:
		return fmt.Errorf("read lease: %w", err)
	case lease.Spec.RenewTime != nil && c.now().Sub(lease.Spec.RenewTime.Time).Abs() < quiet:
		return errHeard
	}
	// The cache can be outdated, and the time in the lease is from the clock of the machine.
	node, err := c.kube.CoreV1().Nodes().Get(ctx, m.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
	case err != nil:
		return fmt.Errorf("read node: %w", err)
	case !unreachable(node):
		return errHeard
	}
	// A move deletes the PersistentVolume and creates it again before it ends, so moves are read first.
	moving, err := c.opts.Transferring(ctx, c.opts.Documents)
	if err != nil {
		return err
	}
	volumes, err := c.kube.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list volumes: %w", err)
	}
	if slices.Contains(moving, m.Name) || hasVolume(volumes.Items, m.Name, c.nodes[m.Name]) {
		return errVolumes
	}
	evicted, err := registry.EvictSilent(ctx, c.opts.Documents, m, c.now())
	switch {
	case err != nil:
		return err
	case !evicted:
		return errHeard
	}
	log.G(ctx).WithField("node", m.Name).WithField("reason", reason).Info("removed ephemeral machine")
	return deleteNodeAndPods(ctx, c.kube, c.opts.Documents, m.Name)
}

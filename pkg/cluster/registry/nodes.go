package registry

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/util/workqueue"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// cleanEvery is the interval between two deletions of old records.
	cleanEvery = time.Hour
	// retention is how long the record of an agent that has left is stored. All its certificates
	// have expired by then.
	retention = pki.NodeValidity + 24*time.Hour
	// retryAfter is the pause before a failed change of a record is retried.
	retryAfter = 2 * time.Second
)

// FollowNodes records in the registry what controllers write into Nodes and which Nodes are
// deleted, until ctx ends. It also deletes old records.
func (c *Controller) FollowNodes(ctx context.Context, client kubernetes.Interface, nodes *nodecache.Cache) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return c.recordNodes(ctx, client, nodes) })
	group.Go(func() error {
		return poll.Loop{Every: cleanEvery, Warning: "failed to delete old machine record"}.Run(ctx, c.deleteOld)
	})
	return group.Wait()
}

func (c *Controller) recordNodes(ctx context.Context, client kubernetes.Interface, all *nodecache.Cache) error {
	queue := workqueue.NewTypedDelayingQueue[string]()
	defer queue.ShutDown()
	defer context.AfterFunc(ctx, queue.ShutDown)()
	nodes, err := all.Open(ctx)
	if err != nil {
		return err
	}
	defer nodes.Close()
	kubewatch.OnChange(nil, nodes.Informer(), func(before, after *corev1.Node) { queue.Add(cmp.Or(after, before).Name) })
	if nodes.WaitForSync(ctx) != nil {
		return nil // ctx is done
	}
	c.nodes.Set(nodes.Lister())
	machines, err := c.Machines.List(ctx)
	if err != nil {
		return nil //nolint:nilerr // ctx is done
	}
	for _, m := range machines { // a Node may have been deleted while no server watched
		queue.Add(m.Name)
	}
	for {
		name, shutdown := queue.Get()
		if shutdown {
			return nil
		}
		queue.Done(name)
		node, err := nodes.Lister().Get(name)
		if apierrors.IsNotFound(err) {
			node = nil
		}
		if err := c.recordNode(ctx, client, name, node); err != nil && ctx.Err() == nil {
			log.G(ctx).WithError(err).WithField("node", name).WithField("retry", retryAfter).Warn("failed to record node")
			queue.AddAfter(name, retryAfter)
		}
	}
}

// recordNode updates the record of a machine whose Node has changed. The node is nil if it was
// deleted.
func (c *Controller) recordNode(ctx context.Context, client kubernetes.Interface, name string, node *corev1.Node) error {
	m, known := c.Machines.ByName(name)
	if m.State == Evicted && node != nil { // it may have joined again a moment ago
		var err error
		if m, err = Get(ctx, c.store, name); err != nil {
			return ignoreUnknown(err)
		}
	}
	switch {
	case !known:
		return nil
	case node == nil && m.State == Joined && m.Configured.Node != "": // others never had a Node
		// The cache may be outdated, and a machine that leaves loses its addresses.
		if _, err := client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			return err
		}
		return ignoreUnknown(MarkLeaving(ctx, c.store, name, time.Now()))
	case node == nil:
		return nil
	case m.State == Evicted: // its kubelet registered the Node before all servers knew of the eviction
		err := client.CoreV1().Nodes().Delete(ctx, name, metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(node.UID))})
		if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
			return nil
		}
		return err
	case m.State == Leaving:
		return ignoreUnknown(MarkJoined(ctx, c.store, name, time.Now()))
	}
	if node.Spec.ProviderID == "" && m.Assigned.ProviderID != "" {
		if err := c.patchProviderID(ctx, client, node); err != nil {
			return err
		}
	}
	if reflect.DeepEqual(assignedTo(node, m), m.Assigned) {
		return nil
	}
	return ignoreUnknown(Update(ctx, c.store, name, func(now *Machine) error {
		if now.State == Joined && now.Joined.Equal(m.Joined) { // the Node may be that of the previous machine
			m.Assigned = now.Assigned
			now.Assigned = assignedTo(node, m)
		}
		return nil
	}))
}

func ignoreUnknown(err error) error {
	if errors.Is(err, ErrUnknown) {
		return nil
	}
	return err
}

// assignedTo returns what controllers wrote into a machine's Node. The API server rejects values
// that the machine itself writes there, unless they are in the registry.
func assignedTo(node *corev1.Node, m Machine) Assigned {
	assigned := Assigned{ProviderID: cmp.Or(node.Spec.ProviderID, m.Assigned.ProviderID)}
	for _, text := range node.Spec.PodCIDRs {
		if r, err := netip.ParsePrefix(text); err == nil {
			assigned.PodCIDRs = append(assigned.PodCIDRs, r)
		}
	}
	for _, a := range node.Status.Addresses {
		if ip, err := netip.ParseAddr(a.Address); err == nil && !m.HasAddress(ip) && !m.hasExternal(ip) && !slices.Contains(assigned.Addresses, ip) {
			assigned.Addresses = append(assigned.Addresses, ip)
		}
	}
	return assigned
}

// deleteOld deletes the records of agents that left long ago.
func (c *Controller) deleteOld(ctx context.Context) error {
	machines, err := c.Machines.List(ctx)
	for _, m := range machines {
		if m.Role == Agent && m.State != Joined && time.Since(m.Since) >= retention {
			err = errors.Join(err, Remove(ctx, c.store, m.Name))
		}
	}
	return err
}

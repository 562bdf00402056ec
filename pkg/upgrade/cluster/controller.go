package cluster

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	corelisters "k8s.io/client-go/listers/core/v1"
	nodeutil "k8s.io/kubernetes/pkg/util/node"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	nodelabels "github.com/kelp-project/kelp/pkg/node/labels"
)

// ControllerOptions are the dependencies of a Controller.
type ControllerOptions struct {
	Kubeconfig string
	Nodes      *nodecache.Cache
	Node       string // of this server
	// EtcdProblem returns the problem of an etcd member, empty if all are healthy.
	EtcdProblem func(context.Context) string
}

// Controller decides which node is upgraded next. It runs on one server.
type Controller struct {
	opts  ControllerOptions
	nodes corelisters.NodeLister
}

// NewController returns a Controller.
func NewController(opts ControllerOptions) *Controller { return &Controller{opts: opts} }

// Run processes Upgrades until ctx ends.
func (l *Controller) Run(ctx context.Context) error {
	c, err := connect(l.opts.Kubeconfig)
	if err != nil {
		return err
	}
	nodes, err := l.opts.Nodes.Open(ctx)
	if err != nil {
		return err
	}
	defer nodes.Close()
	if nodes.WaitForSync(ctx) != nil {
		return nil // ctx is done
	}
	l.nodes = nodes.Lister()
	always := func(*metav1.PartialObjectMetadata) bool { return true }
	watchUpgrades(ctx, c, always, func(ctx context.Context, all []Upgrade) (time.Duration, error) { return l.reconcile(ctx, c, all) })
	return nil
}

// reconcile does the next step of the active Upgrade.
func (l *Controller) reconcile(ctx context.Context, c clients, all []Upgrade) (time.Duration, error) {
	for i := range all {
		if err := notifyNodes(ctx, c, &all[i]); err != nil {
			return 0, err
		}
	}
	u, found := activeUpgrade(all)
	if !found {
		return idleInterval, nil
	}
	for _, other := range all {
		if !other.Finished() && other.UID != u.UID {
			if err := l.updateStatus(ctx, c, other, Status{Phase: Pending, Message: "waiting for upgrade " + u.Name}); err != nil {
				return 0, err
			}
		}
	}
	nodes, err := l.nodes.List(labels.Everything())
	if err != nil {
		return 0, fmt.Errorf("list nodes: %w", err)
	}
	v := View{Spec: u.Spec, Status: u.Status, Timeout: u.timeout(), Now: time.Now().UTC().Truncate(time.Second), EtcdProblem: l.opts.EtcdProblem(ctx)}
	for _, n := range nodes {
		v.Nodes = append(v.Nodes, l.nodeOf(n, u))
	}
	next := Decide(v)
	if err := l.updateStatus(ctx, c, u, next); err != nil {
		return 0, err
	}
	l.report(ctx, c, u, next)
	// The decision is stored before it is carried out, so that another server can continue.
	return busyInterval, l.prepare(ctx, c, u, next)
}

func (l *Controller) nodeOf(n *corev1.Node, u Upgrade) Node {
	_, server := n.Labels[nodelabels.ControlPlane]
	return Node{
		Name: n.Name, Server: server, Leader: n.Name == l.opts.Node, Ready: nodeutil.IsNodeReady(n),
		Version: n.Status.NodeInfo.KubeletVersion, Failure: failureOf(n, u.UID),
	}
}

// updateStatus writes the status if it has changed.
func (l *Controller) updateStatus(ctx context.Context, c clients, u Upgrade, s Status) error {
	if reflect.DeepEqual(u.Status, s) {
		return nil
	}
	u.Status = s
	o, err := u.object()
	if err != nil {
		return err
	}
	_, err = c.dynamic.Resource(Resource).UpdateStatus(ctx, o, metav1.UpdateOptions{FieldManager: "kelp"})
	if err != nil && !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
		return fmt.Errorf("update status of upgrade %s: %w", u.Name, err)
	}
	if err != nil {
		return errChanged
	}
	return nil
}

// errChanged is returned if an Upgrade was changed or deleted since it was read.
var errChanged = errors.New("the upgrade was changed")

// report logs the changes, and records the end of the upgrade as an event.
func (l *Controller) report(ctx context.Context, c clients, u Upgrade, next Status) {
	for _, n := range next.Nodes {
		if u.Status.node(n.Name).State == n.State {
			continue
		}
		entry := log.G(ctx).WithField("node", n.Name).WithField("version", u.Spec.Version)
		switch n.State {
		case Draining:
			entry.Info("draining node")
		case Running:
			entry.Info("upgrading node")
		case Done:
			entry.Info("upgraded node")
		case Failed:
			entry.WithField("reason", n.Message).Warn("node upgrade failed")
		}
	}
	if u.Status.Phase == next.Phase {
		return
	}
	entry := log.G(ctx).WithField("version", u.Spec.Version)
	event := kubeclient.Event{
		Object:    corev1.ObjectReference{APIVersion: Resource.GroupVersion().String(), Kind: kind, Name: u.Name, UID: u.UID},
		Component: "upgrades", Node: l.opts.Node,
	}
	switch next.Phase {
	case Done:
		entry.Info("upgraded cluster")
		event.Reason, event.Message = "Upgraded", "all nodes run kelp "+u.Spec.Version
	case Failed:
		entry.WithField("reason", next.Message).Error("cluster upgrade failed")
		event.Warning, event.Reason, event.Message = true, "UpgradeFailed", next.Message
	default:
		return
	}
	kubeclient.Record(ctx, c.kube, event)
}

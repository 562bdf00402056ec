package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/kubectl/pkg/drain"
)

// drainTimeout is the limit for the eviction of a node's pods.
const drainTimeout = 10 * time.Minute

// prepare cordons and drains the next nodes, and uncordons those whose upgrade is finished. It stores
// the result in the status.
func (l *Controller) prepare(ctx context.Context, c clients, u Upgrade, s Status) error {
	if !slices.ContainsFunc(s.Nodes, func(n NodeStatus) bool { return n.State == Draining || n.needsUncordon() }) {
		return nil
	}
	next := s
	next.Nodes = slices.Clone(s.Nodes)
	for i := range next.Nodes {
		e := &next.Nodes[i]
		if e.State != Draining && !e.needsUncordon() {
			continue
		}
		// With an outdated Node, it could stay cordoned forever.
		node, err := c.kube.CoreV1().Nodes().Get(ctx, e.Name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("get node %s: %w", e.Name, err)
		}
		switch {
		case e.State == Draining:
			e.Cordoned = e.Cordoned || !node.Spec.Unschedulable // nodes that were cordoned before stay cordoned
			now := metav1.NewTime(time.Now().UTC().Truncate(time.Second))
			e.State, e.Started = Running, &now
			if err := cordonAndDrain(ctx, c, node, u.Spec.Drain); err != nil {
				if ctx.Err() != nil {
					return ctx.Err()
				}
				e.State, e.Message, e.Ended = Failed, err.Error(), &now
			}
		case e.needsUncordon():
			if err := drain.RunCordonOrUncordon(drainHelper(ctx, c), node, false); err != nil {
				return fmt.Errorf("uncordon node %s: %w", node.Name, err)
			}
			e.Cordoned = false
		}
	}
	current, _, err := list(ctx, c.dynamic)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(current, func(o Upgrade) bool { return o.UID == u.UID })
	if i < 0 {
		return errChanged
	}
	return l.updateStatus(ctx, c, current[i], next)
}

// cordonAndDrain cordons a node, and evicts its pods if requested.
func cordonAndDrain(ctx context.Context, c clients, node *corev1.Node, evict bool) error {
	if err := drain.RunCordonOrUncordon(drainHelper(ctx, c), node, true); err != nil {
		return fmt.Errorf("cordon node %s: %w", node.Name, err)
	}
	if !evict {
		return nil
	}
	if err := drain.RunNodeDrain(drainHelper(ctx, c), node.Name); err != nil {
		return fmt.Errorf("drain node %s: %w", node.Name, err)
	}
	return nil
}

// drainHelper returns the options of kubectl drain --ignore-daemonsets --delete-emptydir-data.
// Without the second one, every pod with an emptyDir volume would block the drain.
func drainHelper(ctx context.Context, c clients) *drain.Helper {
	return &drain.Helper{
		Ctx: ctx, Client: c.kube, GracePeriodSeconds: -1, IgnoreAllDaemonSets: true, DeleteEmptyDirData: true,
		Timeout: drainTimeout, Out: io.Discard, ErrOut: io.Discard,
	}
}

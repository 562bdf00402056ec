package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/record"
	nodeutil "k8s.io/kubernetes/pkg/controller/util/node"
	"k8s.io/kubernetes/pkg/util/taints"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// taintTimeout is how long the node controller gets to taint an unreachable node.
	taintTimeout = 5 * time.Second
	// ownersTimeout leaves the rest of a pass to the pods whose owners were read in time.
	ownersTimeout = 5 * time.Second
	// parallelRequests keeps a slow webhook for some pods from delaying the others.
	parallelRequests = 8
)

var errReturned = errors.New("the node has returned")

// replacePods deletes the pods of a dead node that may run twice. Without any, it changes nothing. A pod
// whose owners cannot be read stays, and does not keep the others.
func (m *monitor) replacePods(ctx context.Context, s *suspect, reachable []*corev1.Node) error {
	all, err := m.podsOn(ctx, s.name)
	if err != nil {
		return err
	}
	replaceable, unread := m.replaceable(ctx, all, reachable)
	if len(replaceable) == 0 {
		return unread
	}
	if err := m.markUnreachable(ctx, s, all); err != nil {
		return err
	}
	if err := m.awaitTaint(ctx, s.name); err != nil {
		return err
	}
	failed := make([]error, len(replaceable))
	var deleting errgroup.Group
	deleting.SetLimit(parallelRequests)
	for i, pod := range replaceable {
		deleting.Go(func() error {
			if err := m.checkStillDead(ctx, s); err != nil {
				return err
			}
			failed[i] = ignoreNotFound(m.deletePod(ctx, pod))
			return nil
		})
	}
	return cmp.Or(deleting.Wait(), errors.Join(append(failed, unread)...))
}

// replaceable returns the pods that may run twice, and the errors of those whose owners it could not read.
func (m *monitor) replaceable(ctx context.Context, pods []*corev1.Pod, reachable []*corev1.Node) (list []*corev1.Pod, unread error) {
	ctx, cancel := context.WithTimeout(ctx, ownersTimeout)
	defer cancel()
	reader := newOwnerReader(m.client)
	for _, pod := range pods {
		owners, err := reader.of(ctx, pod)
		if err != nil {
			unread = cmp.Or(unread, fmt.Errorf("read owners of pod %s/%s: %w", pod.Namespace, pod.Name, err))
		} else if WhyPodStays(pod, owners, reachable) == "" {
			list = append(list, pod)
		}
	}
	return list, unread
}

// checkStillDead returns errReturned after any sign of life.
func (m *monitor) checkStillDead(ctx context.Context, s *suspect) error {
	lease, err := m.client.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, s.name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("read lease: %w", err)
	}
	if lease.ResourceVersion != s.heartbeat.version || m.witness.opinionOf(s.name).reached() {
		return errReturned
	}
	return nil
}

// markUnreachable reports what the node controller would report later. The kubelet reverts all of it.
func (m *monitor) markUnreachable(ctx context.Context, s *suspect, pods []*corev1.Pod) error {
	node, err := m.client.CoreV1().Nodes().Get(ctx, s.name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("read node: %w", err)
	}
	i, ready := nodeutil.GetNodeCondition(&node.Status, corev1.NodeReady)
	if ready == nil || ready.Status == corev1.ConditionUnknown {
		return nil
	}
	if err := m.checkStillDead(ctx, s); err != nil {
		return err
	}
	// The node controller marks the pods only if it changes the condition itself. They come first, so
	// that a crash between the two steps cannot leave them in their Services.
	if err := nodeutil.MarkPodsNotReady(ctx, m.client, &record.FakeRecorder{}, pods, s.name); err != nil { // it has tried each
		log.G(ctx).WithError(err).WithField("node", s.name).Warn("failed to mark some pods of dead node as not ready")
	}
	node.Status.Conditions[i] = corev1.NodeCondition{
		Type: corev1.NodeReady, Status: corev1.ConditionUnknown,
		Reason: "NodeStatusUnknown", Message: "Kubelet stopped posting node status, and no server reaches the machine.",
		LastHeartbeatTime: ready.LastHeartbeatTime, LastTransitionTime: metav1.NewTime(m.now()),
	}
	if _, err := m.client.CoreV1().Nodes().UpdateStatus(ctx, node, metav1.UpdateOptions{}); err != nil {
		return fmt.Errorf("mark node as unreachable: %w", err)
	}
	kubeclient.Record(ctx, m.client, kubeclient.Event{
		Object:  corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID},
		Warning: true, Component: names.Failover, Reason: "NodeNotReady", Message: "The node's lease is stale, and no server reaches the machine",
	})
	return nil
}

// awaitTaint waits until the scheduler avoids a node. It looks at taints, and not at conditions.
func (m *monitor) awaitTaint(ctx context.Context, name string) error {
	taint := &corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoSchedule}
	return poll.Until(ctx, taintTimeout, func(ctx context.Context) error {
		node, err := m.client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
		if err == nil && !taints.TaintExists(node.Spec.Taints, taint) {
			return errors.New("the node controller has not tainted the node")
		}
		return err
	})
}

// deletePod keeps the grace period, so the pod stays Terminating until its kubelet has stopped it.
func (m *monitor) deletePod(ctx context.Context, pod *corev1.Pod) error {
	if err := m.client.CoreV1().Pods(pod.Namespace).Delete(ctx, pod.Name, *metav1.NewPreconditionDeleteOptions(string(pod.UID))); err != nil {
		return fmt.Errorf("delete pod %s/%s: %w", pod.Namespace, pod.Name, err)
	}
	log.G(ctx).WithField("node", pod.Spec.NodeName).WithField("name", pod.Namespace+"/"+pod.Name).Info("deleted pod of dead node")
	kubeclient.Record(ctx, m.client, kubeclient.Event{
		Object:  corev1.ObjectReference{APIVersion: "v1", Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID},
		Warning: true, Component: names.Failover, Reason: "Failover", Message: "Replacing the pod, because no server reaches node " + pod.Spec.NodeName,
	})
	return nil
}

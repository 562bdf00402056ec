package clusterdns

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/log"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	corehelpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"
	nodeutil "k8s.io/kubernetes/pkg/util/node"

	"github.com/kelp-project/kelp/pkg/internal/fieldowner"
)

const (
	deployment = "coredns"
	// podSelector selects the pods of CoreDNS.
	podSelector = "k8s-app=kube-dns"
	// minAge is how old a pod must be before it moves to another node. A rollout may have
	// created it just now.
	minAge = time.Minute
)

// distribute creates a second replica of CoreDNS when there is a second node, and moves one if all
// are on the same node.
func (c *Controller) distribute(ctx context.Context, nodes []*corev1.Node) error {
	d, err := c.client.AppsV1().Deployments(namespace).Get(ctx, deployment, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil // the packaged components are being deployed
	}
	if err != nil {
		return fmt.Errorf("get deployment %s: %w", deployment, err)
	}
	usable := usableNodes(ctx, nodes, d.Spec.Template.Spec)
	if len(usable) < 2 {
		return nil
	}
	if needsReplica(d) {
		// The version prevents that a change of the operator is overwritten.
		patch := fmt.Appendf(nil, `{"metadata": {"resourceVersion": %q}, "spec": {"replicas": 2}}`, d.ResourceVersion)
		if _, err := c.client.AppsV1().Deployments(namespace).Patch(ctx, deployment, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager}); err != nil {
			return fmt.Errorf("scale deployment %s: %w", deployment, err)
		}
		log.G(ctx).WithField("count", 2).Info("scaled CoreDNS, because there is a second node")
		return nil
	}
	pods, err := c.client.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: podSelector})
	if err != nil {
		return fmt.Errorf("list pods of CoreDNS: %w", err)
	}
	pod := podToMove(pods.Items, usable, time.Now())
	if pod == nil {
		return nil
	}
	eviction := &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Name: pod.Name, Namespace: namespace}}
	err = c.client.PolicyV1().Evictions(namespace).Evict(ctx, eviction)
	if apierrors.IsTooManyRequests(err) {
		return nil // the operator's PodDisruptionBudget does not allow it now
	}
	if err != nil {
		return fmt.Errorf("evict pod %s, because all replicas of CoreDNS are on node %s: %w", pod.Name, pod.Spec.NodeName, err)
	}
	log.G(ctx).WithField("name", pod.Name).WithField("node", pod.Spec.NodeName).Info("evicted CoreDNS pod, because all replicas were on one node")
	return nil
}

// needsReplica reports whether CoreDNS has the single replica of its manifest. If another manager or
// a patch has set the number, or no manager owns it because it was set to 0, it belongs to the
// operator.
func needsReplica(d *appsv1.Deployment) bool {
	return d.Spec.Replicas != nil && *d.Spec.Replicas == 1 && fieldowner.Only(fieldowner.Manifests, d, "f:spec", "f:replicas") && !fieldowner.Patched(d, "spec.replicas")
}

// usableNodes returns the names of ready nodes on which a pod can be scheduled.
func usableNodes(ctx context.Context, nodes []*corev1.Node, spec corev1.PodSpec) []string {
	affinity := nodeaffinity.GetRequiredNodeAffinity(&corev1.Pod{Spec: spec})
	var names []string
	for _, n := range nodes {
		matches, err := affinity.Match(n)
		_, rejects := corehelpers.FindMatchingUntoleratedTaint(klog.FromContext(ctx), n.Spec.Taints, spec.Tolerations, func(t *corev1.Taint) bool {
			return t.Effect != corev1.TaintEffectPreferNoSchedule
		}, false)
		if err == nil && matches && !rejects && nodeutil.IsNodeReady(n) && !n.Spec.Unschedulable && n.DeletionTimestamp == nil {
			names = append(names, n.Name)
		}
	}
	return names
}

// podToMove returns the newest pod if all pods are on one node and another one is usable, otherwise
// nil. The scheduler places its replacement on another node.
func podToMove(pods []corev1.Pod, usable []string, now time.Time) *corev1.Pod {
	var newest *corev1.Pod
	for i := range pods {
		p := &pods[i]
		if p.DeletionTimestamp != nil || p.Status.Phase != corev1.PodRunning || now.Sub(p.CreationTimestamp.Time) < minAge || p.Spec.NodeName != pods[0].Spec.NodeName {
			return nil // wait, or they are on different nodes
		}
		if newest == nil || newest.CreationTimestamp.Before(&p.CreationTimestamp) {
			newest = p
		}
	}
	if len(pods) < 2 || !slices.ContainsFunc(usable, func(name string) bool { return name != newest.Spec.NodeName }) {
		return nil
	}
	return newest
}

package clusterdns

import (
	"context"
	"fmt"

	"github.com/containerd/log"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	corehelpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"

	"github.com/kelp-project/kelp/pkg/internal/fieldowner"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

const deployment = "coredns"

// distribute creates a second replica of CoreDNS when there is a second node.
func (c *Controller) distribute(ctx context.Context, nodes []*corev1.Node) error {
	d, err := c.client.AppsV1().Deployments(namespace).Get(ctx, deployment, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil // the packaged components are being deployed
	}
	if err != nil {
		return fmt.Errorf("get deployment %s: %w", deployment, err)
	}
	if !needsReplica(d) || len(usableNodes(ctx, nodes, d.Spec.Template.Spec)) < 2 {
		return nil
	}
	// The version prevents that a change of the operator is overwritten.
	patch := fmt.Appendf(nil, `{"metadata": {"resourceVersion": %q}, "spec": {"replicas": 2}}`, d.ResourceVersion)
	if _, err := c.client.AppsV1().Deployments(namespace).Patch(ctx, deployment, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager}); err != nil {
		return fmt.Errorf("scale deployment %s: %w", deployment, err)
	}
	log.G(ctx).WithField("count", 2).Info("scaled CoreDNS, because there is a second node")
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
		if err == nil && matches && !rejects && nodefacts.Ready(n) && !n.Spec.Unschedulable && n.DeletionTimestamp == nil {
			names = append(names, n.Name)
		}
	}
	return names
}

package paths

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// firstPods is how long a new cluster may need to schedule its first pods. A node cannot read
// Deployments, so it cannot tell pods that are late from those that never come.
const firstPods = time.Minute

func (c *Checker) clusterIsNew() bool {
	first, _ := c.in.Service(api.NamespacedName)
	return first == nil || time.Since(first.CreationTimestamp.Time).Abs() < firstPods
}

// hasPod reports whether this node is to run a pod of a Service. It gets an endpoint only with its address.
func (c *Checker) hasPod(ctx context.Context, s *corev1.Service) bool {
	client, err := c.in.Connect()
	if err != nil || len(s.Spec.Selector) == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	own := metav1.ListOptions{FieldSelector: "spec.nodeName=" + c.cfg.Node.Name, LabelSelector: labels.FormatLabels(s.Spec.Selector), ResourceVersion: "0"}
	pods, err := client.CoreV1().Pods(s.Namespace).List(ctx, own)
	return err != nil || slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool {
		return p.DeletionTimestamp == nil && !p.Spec.HostNetwork && !podutil.IsPodTerminal(&p)
	})
}

// hasPolicies reports whether a namespace has NetworkPolicies. None of their selectors matches the probes.
func (c *Checker) hasPolicies(namespace string) bool {
	var namespaces []string
	_, _ = atomicfile.ReadJSON(c.cfg.Paths().PolicyNamespaces, &namespaces) // missing if policies are disabled
	return slices.Contains(namespaces, namespace)
}

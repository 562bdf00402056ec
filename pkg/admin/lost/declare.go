package lost

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/util/retry"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/pkg/util/taints"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// Declare takes the node out of service, and deletes the pods that do not tolerate that. It returns them.
// Kubernetes would delete them, too, but a machine that boots in the meantime would start them.
func (n Node) Declare(ctx context.Context) ([]corev1.Pod, error) {
	if err := retry.RetryOnConflict(retry.DefaultRetry, func() error { return n.taint(ctx) }); err != nil {
		return nil, fmt.Errorf("taint node %s: %w", n.Name, err)
	}
	pods, err := podsOn(ctx, n.client, n.Name)
	if err != nil {
		return nil, err
	}
	pods = slices.DeleteFunc(pods, mayStay)
	return pods, machines.ForceDeletePods(ctx, n.client, pods)
}

func (n Node) taint(ctx context.Context) error {
	node, err := n.client.CoreV1().Nodes().Get(ctx, n.Name, metav1.GetOptions{})
	switch {
	case err != nil:
		return err
	case nodefacts.HasHeartbeat(node):
		return errors.New("it has returned")
	case machines.IsLost(node):
		return nil
	}
	taint := machines.LostTaint
	taint.TimeAdded = new(metav1.Now())
	others, _ := taints.DeleteTaint(node.Spec.Taints, &taint)
	node.Spec.Taints = append(others, taint)
	_, err = n.client.CoreV1().Nodes().Update(ctx, node, metav1.UpdateOptions{})
	return err
}

// mayStay reports whether a pod may run on a node that is out of service.
func mayStay(p corev1.Pod) bool {
	_, static := p.Annotations[corev1.MirrorPodAnnotationKey]
	tolerates := p.DeletionTimestamp == nil && scheduling.TolerationsTolerateTaint(klog.Background(), p.Spec.Tolerations, &machines.LostTaint, true)
	return static || tolerates
}

func podsOn(ctx context.Context, client kubernetes.Interface, node string) ([]corev1.Pod, error) {
	list, err := client.CoreV1().Pods("").List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + node})
	if err != nil {
		return nil, fmt.Errorf("list pods of node %s: %w", node, err)
	}
	return list.Items, nil
}

// CheckTarget returns an error unless the node that the user has named, if any, can take the volumes.
func (n Node) CheckTarget(ctx context.Context, name string) error {
	if name == "" {
		return nil
	}
	target, err := n.client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("read node for the volumes: %w", err)
	}
	if name == n.Name || !nodefacts.Ready(target) {
		return fmt.Errorf("node %s cannot take the volumes: name another one that is ready", name)
	}
	return nil
}

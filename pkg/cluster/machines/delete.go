package machines

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// A new machine can take the name of an evicted one at once. It changes the record before it has a Node
// or pods. So objects are read first, then the record, and then they are deleted by their UID.

// deleteNodeAndPods deletes the Node and the pods of an evicted machine. It does not wait for the kubelet.
func deleteNodeAndPods(ctx context.Context, client kubernetes.Interface, documents *state.Store, name string) error {
	if err := deleteNode(ctx, client, documents, name); err != nil {
		return err
	}
	pods, err := client.CoreV1().Pods("").List(ctx, metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector("spec.nodeName", name).String()})
	if err != nil {
		return fmt.Errorf("list pods of node %s: %w", name, err)
	}
	taken, err := nameIsTaken(ctx, documents, name)
	if err != nil || taken {
		return err
	}
	return ForceDeletePods(ctx, client, pods.Items)
}

// ForceDeletePods deletes pods without waiting for their kubelet.
func ForceDeletePods(ctx context.Context, client kubernetes.Interface, pods []corev1.Pod) error {
	var failed []error
	for _, p := range pods {
		// A StatefulSet may have created a pod with this name on another node.
		options := metav1.NewDeleteOptions(0)
		options.Preconditions = metav1.NewUIDPreconditions(string(p.UID))
		err := client.CoreV1().Pods(p.Namespace).Delete(ctx, p.Name, *options)
		if !isGone(err) {
			failed = append(failed, fmt.Errorf("delete pod %s/%s: %w", p.Namespace, p.Name, err))
		}
	}
	return errors.Join(failed...)
}

// deleteNode deletes the Node of an evicted machine.
func deleteNode(ctx context.Context, client kubernetes.Interface, documents *state.Store, name string) error {
	node, err := client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("get node %s: %w", name, err)
	}
	taken, err := nameIsTaken(ctx, documents, name)
	if err != nil || taken {
		return err
	}
	err = client.CoreV1().Nodes().Delete(ctx, name, metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(node.UID))})
	if !isGone(err) {
		return fmt.Errorf("delete node %s: %w", name, err)
	}
	return nil
}

// nameIsTaken reports whether a machine that is not evicted has a name.
func nameIsTaken(ctx context.Context, documents *state.Store, name string) (bool, error) {
	m, err := registry.Get(ctx, documents, name)
	if errors.Is(err, registry.ErrUnknown) {
		return false, nil
	}
	return m.State != registry.Evicted, err
}

// isGone reports whether the result of a deletion by UID means that the object no longer exists.
func isGone(err error) bool {
	return err == nil || apierrors.IsNotFound(err) || apierrors.IsConflict(err)
}

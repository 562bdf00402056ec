package labels

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/nodewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/readiness"
)

// RoleLabeler sets the label ControlPlane on a server's Node. A kubelet may not do that, so it is
// missing when a deleted Node registers again.
type RoleLabeler struct {
	kubeconfig, node string
	ready            readiness.Result
}

// NewRoleLabeler returns a RoleLabeler for a node. The kubeconfig must allow changes of Nodes.
func NewRoleLabeler(kubeconfig, node string) *RoleLabeler {
	return &RoleLabeler{kubeconfig: kubeconfig, node: node}
}

// Run labels the Node, and each new Node of the same name, until ctx is done.
func (l *RoleLabeler) Run(ctx context.Context) error {
	client, err := kubeclient.New(l.kubeconfig)
	if err != nil {
		return err
	}
	for {
		var node *corev1.Node
		if err := poll.Forever(ctx, func(ctx context.Context) (err error) {
			node, err = setRole(ctx, client, l.node)
			return err
		}); err != nil {
			return nil //nolint:nilerr // ctx is done
		}
		l.ready.Set(nil)
		replaced := func(n *corev1.Node) bool { return n.UID != node.UID }
		if _, err := nodewatch.Until(ctx, l.kubeconfig, l.node, replaced); ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// Ready returns nil when the Node has been labelled.
func (l *RoleLabeler) Ready(context.Context) error {
	return l.ready.Err("the node does not have the control-plane label yet")
}

// setRole sets the label unless the user has set it to another value.
func setRole(ctx context.Context, client kubernetes.Interface, name string) (*corev1.Node, error) {
	node, err := client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("get node %s: %w", name, err)
	}
	if _, labelled := node.Labels[ControlPlane]; labelled {
		return node, nil
	}
	patch := []byte(`{"metadata":{"labels":{"` + ControlPlane + `":""}}}`)
	if node, err = client.CoreV1().Nodes().Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: "kelp"}); err != nil {
		return nil, fmt.Errorf("label node %s: %w", name, err)
	}
	return node, nil
}

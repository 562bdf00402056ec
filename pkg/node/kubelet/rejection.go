package kubelet

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"
)

// rejection is why the API server did not create the Node. After the answer "forbidden", the kubelet
// logs only that the Node does not exist.
type rejection struct{ last atomic.Pointer[string] }

// explain returns the reason instead of the error that the Node does not exist, if it is known.
func (r *rejection) explain(name string, err error) error {
	if reason := r.last.Load(); reason != nil && apierrors.IsNotFound(err) {
		return fmt.Errorf("register node %s: %s", name, *reason)
	}
	return fmt.Errorf("get node %s: %w", name, err)
}

// record stores the result of an attempt, and logs each new reason.
func (r *rejection) record(ctx context.Context, name string, err error) {
	var answer apierrors.APIStatus
	if !errors.As(err, &answer) || apierrors.IsAlreadyExists(err) {
		r.last.Store(nil)
		return
	}
	reason := err.Error()
	if old := r.last.Swap(&reason); old == nil || *old != reason {
		log.G(ctx).WithError(err).WithField("node", name).Error("API server rejected the registration of the node")
	}
}

// client returns a client that records the results of creating Nodes.
func (r *rejection) client(c kubernetes.Interface) kubernetes.Interface {
	return withNodes(c, recordingNodes{c.CoreV1().Nodes(), r})
}

type recordingNodes struct {
	typed.NodeInterface
	r *rejection
}

// Create creates a Node and records the result.
func (c recordingNodes) Create(ctx context.Context, node *corev1.Node, opts metav1.CreateOptions) (*corev1.Node, error) {
	created, err := c.NodeInterface.Create(ctx, node, opts)
	c.r.record(ctx, node.Name, err)
	return created, err
}

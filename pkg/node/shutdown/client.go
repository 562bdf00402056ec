package shutdown

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"
)

// client is a client of the kubelet. It turns the reports that the plan withholds into dry runs, so
// that the kubelet neither logs errors nor retries.
type client struct {
	kubernetes.Interface
	c *Coordinator
}

// CoreV1 returns the client of the core group.
func (c *client) CoreV1() typed.CoreV1Interface { return coreClient{c.Interface.CoreV1(), c.c} }

type coreClient struct {
	typed.CoreV1Interface
	c *Coordinator
}

// Pods returns the client of pods.
func (c coreClient) Pods(namespace string) typed.PodInterface {
	return podClient{c.CoreV1Interface.Pods(namespace), c.c}
}

// Nodes returns the client of Nodes.
func (c coreClient) Nodes() typed.NodeInterface { return nodeClient{c.CoreV1Interface.Nodes(), c.c} }

type podClient struct {
	typed.PodInterface
	c *Coordinator
}

// Patch reports the status of a pod.
func (c podClient) Patch(ctx context.Context, name string, kind types.PatchType, data []byte, opts metav1.PatchOptions, sub ...string) (*corev1.Pod, error) {
	if p := c.c.plan.Load(); p != nil && !p.admits(data) {
		if p.alone { // saves time; the response only serves to complete deletions, which can wait
			return &corev1.Pod{}, nil
		}
		opts.DryRun = []string{metav1.DryRunAll}
	}
	return c.PodInterface.Patch(ctx, name, kind, data, opts, sub...)
}

type nodeClient struct {
	typed.NodeInterface
	c *Coordinator
}

// Patch reports the status of the Node.
func (c nodeClient) Patch(ctx context.Context, name string, kind types.PatchType, data []byte, opts metav1.PatchOptions, sub ...string) (*corev1.Node, error) {
	if p := c.c.plan.Load(); p != nil && p.alone {
		opts.DryRun = []string{metav1.DryRunAll}
	}
	return c.NodeInterface.Patch(ctx, name, kind, data, opts, sub...)
}

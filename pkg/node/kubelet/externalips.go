package kubelet

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kelp-project/kelp/pkg/health"
)

// rejectedPause is how long the kubelet reports no external addresses after a server rejected them.
// Another server may not have them in its registry yet.
const rejectedPause = time.Minute

// externalIPs adds external addresses to what the kubelet writes into its Node, and hides them from
// it. Upstream's kubelet only knows those that a cloud controller has set, and removes others.
type externalIPs struct {
	addresses []netip.Addr
	rejected  atomic.Int64           // when a server rejected them last, in Unix seconds
	reason    atomic.Pointer[string] // why; nil after a server has accepted them
}

// client returns a client that reports the addresses. Without any it returns the same one.
func (e *externalIPs) client(c kubernetes.Interface) kubernetes.Interface {
	if len(e.addresses) == 0 {
		return c
	}
	return withNodes(c, externalNodes{c.CoreV1().Nodes(), e})
}

type externalNodes struct {
	typed.NodeInterface
	e *externalIPs
}

// Create registers the Node with the external addresses.
func (n externalNodes) Create(ctx context.Context, node *corev1.Node, opts metav1.CreateOptions) (*corev1.Node, error) {
	complete := node.DeepCopy()
	complete.Status.Addresses = append(complete.Status.Addresses, n.e.list()...)
	created, err := n.NodeInterface.Create(ctx, complete, opts)
	if apierrors.IsForbidden(err) {
		reason := err
		if created, err = n.NodeInterface.Create(ctx, node, opts); err == nil {
			n.e.reject(ctx, reason)
		}
	}
	return n.e.hide(created), err
}

// Patch adds the external addresses to a patch that replaces the others.
func (n externalNodes) Patch(ctx context.Context, name string, kind types.PatchType, data []byte, opts metav1.PatchOptions, sub ...string) (*corev1.Node, error) {
	complete, err := n.e.addTo(data)
	if err != nil {
		return nil, err
	}
	patched, err := n.NodeInterface.Patch(ctx, name, kind, complete, opts, sub...)
	if len(complete) != len(data) && err == nil {
		n.e.reason.Store(nil)
	}
	if len(complete) != len(data) && apierrors.IsForbidden(err) {
		reason := err
		if patched, err = n.NodeInterface.Patch(ctx, name, kind, data, opts, sub...); err == nil {
			n.e.reject(ctx, reason)
		}
	}
	return n.e.hide(patched), err
}

// Get returns the Node as the kubelet knows it.
func (n externalNodes) Get(ctx context.Context, name string, opts metav1.GetOptions) (*corev1.Node, error) {
	node, err := n.NodeInterface.Get(ctx, name, opts)
	return n.e.hide(node), err
}

// List returns the Nodes as the kubelet knows them.
func (n externalNodes) List(ctx context.Context, opts metav1.ListOptions) (*corev1.NodeList, error) {
	list, err := n.NodeInterface.List(ctx, opts)
	if err == nil {
		for i := range list.Items {
			list.Items[i] = *n.e.hide(&list.Items[i])
		}
	}
	return list, err
}

// Watch returns the Nodes as the kubelet knows them.
func (n externalNodes) Watch(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error) {
	events, err := n.NodeInterface.Watch(ctx, opts)
	if err != nil {
		return events, err
	}
	return watch.Filter(events, func(event watch.Event) (watch.Event, bool) {
		if node, ok := event.Object.(*corev1.Node); ok {
			event.Object = n.e.hide(node)
		}
		return event, true
	}), nil
}

// list returns the addresses as they are in a Node.
func (e *externalIPs) list() []corev1.NodeAddress {
	var list []corev1.NodeAddress
	for _, a := range e.addresses {
		list = append(list, corev1.NodeAddress{Type: corev1.NodeExternalIP, Address: a.String()})
	}
	return list
}

// hide returns a Node without the external addresses. If it lacks some, it gets an address that makes
// the kubelet replace them all.
func (e *externalIPs) hide(node *corev1.Node) *corev1.Node {
	if node == nil || time.Since(time.Unix(e.rejected.Load(), 0)) < rejectedPause {
		return node
	}
	isExternal := func(a corev1.NodeAddress) bool { return a.Type == corev1.NodeExternalIP }
	var have []corev1.NodeAddress
	for _, a := range node.Status.Addresses {
		if isExternal(a) {
			have = append(have, a)
		}
	}
	node = node.DeepCopy()
	node.Status.Addresses = slices.DeleteFunc(node.Status.Addresses, isExternal)
	if len(node.Status.Addresses) > 0 && !slices.Equal(have, e.list()) {
		node.Status.Addresses = append(node.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeExternalIP})
	}
	return node
}

// reject records that a server has rejected the external addresses, but not the others.
func (e *externalIPs) reject(ctx context.Context, reason error) {
	e.rejected.Store(time.Now().Unix())
	e.reason.Store(new(reason.Error()))
	log.G(ctx).WithError(reason).WithField("retry", rejectedPause).Warn("server rejected the external addresses of this node")
}

// problem returns a problem while the Node lacks the external addresses because of a rejection.
func (e *externalIPs) problem() error {
	reason := e.reason.Load()
	if reason == nil {
		return nil
	}
	return health.Ignored("node.externalIPs", *reason, "")
}

// addTo adds the external addresses to a patch of a Node's status, if it contains the others.
func (e *externalIPs) addTo(patch []byte) ([]byte, error) {
	var content map[string]any
	if err := json.Unmarshal(patch, &content); err != nil {
		return nil, fmt.Errorf("read patch of the node: %w", err)
	}
	status, _ := content["status"].(map[string]any)
	addresses, replaced := status["addresses"].([]any)
	if !replaced {
		return patch, nil
	}
	for _, a := range e.list() {
		addresses = append(addresses, map[string]any{"type": a.Type, "address": a.Address})
	}
	status["addresses"] = addresses
	complete, err := json.Marshal(content)
	if err != nil {
		return nil, fmt.Errorf("write patch of the node: %w", err)
	}
	return complete, nil
}

package kubelet

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/kubelet/pkg/apis"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// The kubelet registers its Node only when it starts. A restart would also restart the API server
// and etcd, on all servers at once after "kubectl delete nodes --all". So kelp creates a deleted
// Node again, with its pod CIDR and flannel's annotations, and pods keep running.

// csiNodeID is the annotation of a Node that has CSI drivers.
const csiNodeID = "csi.volume.kubernetes.io/nodeid"

// registerInterval is the pause between two attempts.
const registerInterval = time.Second

// registration creates this machine's Node again when it is deleted.
type registration struct {
	client     kubernetes.Interface
	name       string
	providerID string // the configured one, or ""
	registered func() // may be nil
	// drivers are the CSI drivers of the node. The garbage collector deletes the CSINode with the
	// Node, and drivers also register only once.
	drivers []storagev1.CSINodeDriver
}

// keepRegistered creates this machine's Node again when it is deleted, until ctx ends. It calls
// Inputs.Registered each time.
func (k *Kubelet) keepRegistered(ctx context.Context, kubeconfig, name, providerID string) error {
	client, err := kubeclient.New(kubeconfig)
	if err != nil {
		return err
	}
	r := &registration{client: k.rejection.client(client), name: name, providerID: providerID, registered: k.in.Registered}
	return r.watch(ctx)
}

func (r *registration) watch(ctx context.Context) error {
	factory := informers.NewSharedInformerFactoryWithOptions(r.client, 0, informers.WithTweakListOptions(func(o *metav1.ListOptions) {
		o.FieldSelector = "metadata.name=" + r.name
	}))
	var watches kubewatch.Group
	defer watches.Stop()
	kubewatch.OnChange(&watches, factory.Core().V1().Nodes().Informer(), func(before, after *corev1.Node) {
		if after == nil {
			r.deleted(ctx, before)
		} else {
			r.saveDrivers(ctx, after)
		}
	})
	watches.Start(ctx, factory)
	<-ctx.Done()
	return nil
}

// saveDrivers stores the node's CSI drivers, so that they are known when the Node is deleted.
func (r *registration) saveDrivers(ctx context.Context, node *corev1.Node) {
	if node.Annotations[csiNodeID] == "" {
		return
	}
	if csi, err := r.client.StorageV1().CSINodes().Get(ctx, r.name, metav1.GetOptions{}); err == nil {
		r.drivers = csi.Spec.Drivers
	}
}

func (r *registration) deleted(ctx context.Context, node *corev1.Node) {
	register := func(ctx context.Context) error { return r.register(ctx, node) }
	if poll.Retry(ctx, "failed to register deleted node again", poll.Backoff{Min: registerInterval}, register) != nil {
		return // ctx is done
	}
	log.G(ctx).WithField("node", r.name).Info("registered deleted node again")
	if r.registered != nil {
		r.registered()
	}
}

// register creates the Node and its CSINode.
func (r *registration) register(ctx context.Context, last *corev1.Node) error {
	want := registrable(last)
	want.Spec.ProviderID = cmp.Or(r.providerID, last.Spec.ProviderID)
	node, err := r.client.CoreV1().Nodes().Create(ctx, want, metav1.CreateOptions{})
	if apierrors.IsForbidden(err) && want.Spec.ProviderID != last.Spec.ProviderID { // only a server can change it
		node, err = r.client.CoreV1().Nodes().Create(ctx, registrable(last), metav1.CreateOptions{})
	}
	if apierrors.IsForbidden(err) { // another node may have the pod CIDR now
		node, err = r.client.CoreV1().Nodes().Create(ctx, withoutAssigned(last), metav1.CreateOptions{})
	}
	if apierrors.IsAlreadyExists(err) {
		node, err = r.client.CoreV1().Nodes().Get(ctx, r.name, metav1.GetOptions{})
	}
	if err != nil {
		return fmt.Errorf("register node %s again: %w", r.name, err)
	}
	if len(r.drivers) == 0 {
		return nil
	}
	nodes := r.client.StorageV1().CSINodes()
	if err := nodes.Delete(ctx, r.name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("replace CSINode %s: %w", r.name, err)
	}
	owner := metav1.OwnerReference{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID}
	if _, err := nodes.Create(ctx, &storagev1.CSINode{
		ObjectMeta: metav1.ObjectMeta{Name: r.name, OwnerReferences: []metav1.OwnerReference{owner}},
		Spec:       storagev1.CSINodeSpec{Drivers: r.drivers},
	}, metav1.CreateOptions{}); err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("replace CSINode %s: %w", r.name, err)
	}
	return nil
}

// registrable returns the Node with only what this machine may set.
func registrable(last *corev1.Node) *corev1.Node {
	node := last.DeepCopy()
	node.ObjectMeta = metav1.ObjectMeta{Name: last.Name, Annotations: node.Annotations, Labels: map[string]string{}}
	for key, value := range last.Labels {
		if labelAllowed(key) {
			node.Labels[key] = value
		}
	}
	return node
}

// withoutAssigned returns the Node also without what controllers and flannel have written into it.
// They write it again.
func withoutAssigned(last *corev1.Node) *corev1.Node {
	node := registrable(last)
	node.Spec.PodCIDR, node.Spec.PodCIDRs, node.Spec.ProviderID, node.Status.Addresses = "", nil, "", nil
	maps.DeleteFunc(node.Annotations, func(key, _ string) bool { return strings.HasPrefix(key, "flannel.") })
	return node
}

// labelAllowed reports whether the admission plugin NodeRestriction allows a kubelet to set a label
// on its own Node.
func labelAllowed(key string) bool {
	namespace, _, qualified := strings.Cut(key, "/")
	under := func(domain string) bool { return namespace == domain || strings.HasSuffix(namespace, "."+domain) }
	switch {
	case !qualified:
		return true
	case under(corev1.LabelNamespaceNodeRestriction):
		return false
	}
	return !under("kubernetes.io") && !under("k8s.io") || apis.IsKubeletLabel(key)
}

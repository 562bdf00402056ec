package kubelet

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/internal/kubetest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// The new Node has the same CSI drivers, labels and annotations, except for those that a kubelet
// may not set.
func TestDeletedNodeIsRegisteredAgain(t *testing.T) {
	t.Parallel()
	was := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{
			Name: "one", UID: "old", ResourceVersion: "7", Finalizers: []string{"kelp.io/etcd-member"},
			Annotations: map[string]string{csiNodeID: `{"disks":"one"}`, "flannel.alpha.coreos.com/public-ip": "192.0.2.1"},
			Labels: map[string]string{
				"disk": "ssd", "example.com/rack": "4", corev1.LabelHostname: "one", "node.kubernetes.io/pool": "a",
				"node-role.kubernetes.io/control-plane": "", "node-restriction.kubernetes.io/secret": "",
			},
		},
		Spec:   corev1.NodeSpec{PodCIDR: "10.42.3.0/24", PodCIDRs: []string{"10.42.3.0/24"}, ProviderID: "cloud://one", Taints: []corev1.Taint{{Key: "k", Effect: corev1.TaintEffectNoSchedule}}},
		Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "192.0.2.1"}}},
	}
	drivers := []storagev1.CSINodeDriver{{Name: "disks", NodeID: "one"}}
	client := fake.NewClientset(was, &storagev1.CSINode{ObjectMeta: metav1.ObjectMeta{Name: "one"}, Spec: storagev1.CSINodeSpec{Drivers: drivers}})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	registered := make(chan struct{}, 1)
	r := &registration{client: client, name: "one", registered: func() { registered <- struct{}{} }}
	go func() { ended <- r.watch(ctx) }()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	nodes := client.CoreV1().Nodes()
	await := func(what string, done func(context.Context) error) {
		t.Helper()
		if err := poll.Until(ctx, 20*time.Second, done); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	kubetest.AwaitRequest(t, client, "watch", "nodes")
	kubetest.AwaitRequest(t, client, "get", "csinodes")
	if err := nodes.Delete(ctx, "one", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	var got *corev1.Node
	await("the Node is back", func(ctx context.Context) (err error) {
		got, err = nodes.Get(ctx, "one", metav1.GetOptions{})
		return err
	})
	want := was.DeepCopy()
	want.UID, want.ResourceVersion, want.Finalizers = got.UID, got.ResourceVersion, nil
	want.TypeMeta, want.ManagedFields = got.TypeMeta, got.ManagedFields
	delete(want.Labels, "node-role.kubernetes.io/control-plane")
	delete(want.Labels, "node-restriction.kubernetes.io/secret")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the Node differs: %s", diff)
	}
	<-registered
	await("its drivers belong to the new Node", func(ctx context.Context) error {
		csi, err := client.StorageV1().CSINodes().Get(ctx, "one", metav1.GetOptions{})
		if err == nil && (len(csi.OwnerReferences) != 1 || cmp.Diff(drivers, csi.Spec.Drivers) != "") {
			err = fmt.Errorf("the CSINode is %+v", csi)
		}
		return err
	})
}

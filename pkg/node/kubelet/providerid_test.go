package kubelet

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
)

// A rejected provider ID must not cost the node its pod CIDR.
func TestDeletedNodeIsRegisteredWithTheAcceptedProviderID(t *testing.T) {
	t.Parallel()
	for _, accepted := range []string{"configured", "last"} {
		client := fake.NewClientset()
		client.PrependReactor("create", "nodes", func(a clienttesting.Action) (bool, runtime.Object, error) {
			rejected := a.(clienttesting.CreateAction).GetObject().(*corev1.Node).Spec.ProviderID != accepted
			return rejected, nil, apierrors.NewForbidden(corev1.Resource("nodes"), "one", errors.New("not assigned"))
		})
		r := &registration{client: client, name: "one", providerID: "configured"}
		if err := r.register(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "one"}, Spec: corev1.NodeSpec{ProviderID: "last", PodCIDR: "10.42.1.0/24"}}); err != nil {
			t.Fatal(err)
		}
		if n, err := client.CoreV1().Nodes().Get(t.Context(), "one", metav1.GetOptions{}); err != nil || n.Spec.ProviderID != accepted || n.Spec.PodCIDR == "" {
			t.Errorf("got %+v, %v; want the ID %q", n, err, accepted)
		}
	}
}

package gatewayapi

import (
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/cache"
)

// A ConfigMap is read again only after it has changed, and changes of unused objects are ignored.
func TestReferencedObjectsAreReadOnce(t *testing.T) {
	t.Parallel()
	known := cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{cache.NamespaceIndex: cache.MetaNamespaceIndexFunc})
	lister := cache.NewGenericLister(known, schema.GroupResource{Resource: "configmaps"})
	object := func(version string) *metav1.PartialObjectMetadata {
		return &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "ca", ResourceVersion: version}}
	}
	client := fake.NewClientset(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "ca"}, Data: map[string]string{"ca.crt": "no certificate"}})
	r := newReferences(client, lister, lister)
	changed := func() bool { return !r.unaffected("ConfigMap")(nil, object("")) }
	if changed() {
		t.Error("an unused ConfigMap matters")
	}
	r.begin(t.Context())
	if r.configMap("shop", "ca") != nil || !changed() {
		t.Error("a missing ConfigMap does not matter")
	}
	for _, version := range []string{"1", "1", "2"} {
		if err := known.Add(object(version)); err != nil {
			t.Fatal(err)
		}
		r.begin(t.Context())
		if m := r.configMap("shop", "ca"); m == nil || len(m.Data) > 0 || r.err != nil {
			t.Errorf("version %s: %v, %v; want an object without certificates", version, m, r.err)
		}
	}
	if n := len(client.Actions()); n != 2 {
		t.Errorf("two versions were read %d times", n)
	}
	client.PrependReactor("get", "configmaps", func(clienttesting.Action) (bool, runtime.Object, error) { return true, nil, errors.New("timeout") })
	if err := known.Add(object("3")); err != nil {
		t.Fatal(err)
	}
	r.begin(t.Context())
	if r.configMap("shop", "ca"); r.err == nil {
		t.Error("the ConfigMap counts as missing after an error")
	}
}

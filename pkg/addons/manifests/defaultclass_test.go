package manifests

import (
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic/fake"
)

func TestPackagedClassLeavesTheDefaultToOthers(t *testing.T) {
	t.Parallel()
	resource := networkingv1.SchemeGroupVersion.WithResource("ingressclasses")
	class := func(name, isDefault string) *unstructured.Unstructured {
		o := &unstructured.Unstructured{}
		o.SetGroupVersionKind(networkingv1.SchemeGroupVersion.WithKind("IngressClass"))
		o.SetName(name)
		o.SetAnnotations(map[string]string{networkingv1.AnnotationIsDefaultIngressClass: isDefault})
		return o
	}
	for name, c := range map[string]struct {
		existing []runtime.Object
		applied  string
		want     string
	}{
		"no class":                        {nil, "kelp", "true"},
		"others are not the default":      {[]runtime.Object{class("nginx", "false")}, "kelp", "true"},
		"another one is the default":      {[]runtime.Object{class("nginx", "true")}, "kelp", ""},
		"it is unmarked, and another not": {[]runtime.Object{class("nginx", "true"), class("kelp", "")}, "kelp", ""},
		"both are marked":                 {[]runtime.Object{class("nginx", "true"), class("kelp", "true")}, "kelp", "true"},
		"a class of the user":             {[]runtime.Object{class("nginx", "true")}, "mine", "true"},
	} {
		client := fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), map[schema.GroupVersionResource]string{resource: "IngressClassList"}, c.existing...)
		o, err := keepDefaultClass(t.Context(), client.Resource(resource), class(c.applied, "true"))
		if err != nil {
			t.Fatal(err)
		}
		if got := o.GetAnnotations()[networkingv1.AnnotationIsDefaultIngressClass]; got != c.want {
			t.Errorf("%s: the mark is %q, want %q", name, got, c.want)
		}
	}
}

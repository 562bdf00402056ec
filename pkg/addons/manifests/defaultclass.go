package manifests

import (
	"context"
	"fmt"
	"maps"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
)

// ownClass is the name of the packaged IngressClass.
const ownClass = "kelp"

// keepDefaultClass returns the packaged IngressClass without the mark of the default one, if another
// IngressClass has it. Kubernetes uses the newest one with the mark, so an upgrade would take new
// Ingresses from the controller that the user has installed. It returns other objects as they are.
func keepDefaultClass(ctx context.Context, r dynamic.ResourceInterface, o *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	isDefault := func(o *unstructured.Unstructured) bool {
		return o.GetAnnotations()[networkingv1.AnnotationIsDefaultIngressClass] == "true"
	}
	if kind := o.GroupVersionKind(); kind.Kind != "IngressClass" || kind.Group != networkingv1.GroupName || o.GetName() != ownClass || !isDefault(o) {
		return o, nil
	}
	list, err := r.List(ctx, metav1.ListOptions{})
	if err != nil {
		return o, fmt.Errorf("list ingress classes: %w", err)
	}
	other := false
	for i := range list.Items {
		if !isDefault(&list.Items[i]) {
			continue
		}
		if list.Items[i].GetName() == ownClass {
			return o, nil // it has the mark already
		}
		other = true
	}
	if !other {
		return o, nil
	}
	unmarked := o.DeepCopy()
	annotations := maps.Clone(o.GetAnnotations())
	delete(annotations, networkingv1.AnnotationIsDefaultIngressClass)
	unmarked.SetAnnotations(annotations)
	return unmarked, nil
}

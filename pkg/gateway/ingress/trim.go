package ingress

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// trim removes from objects what this package does not need, before they are cached.
func trim(o any) (any, error) {
	switch o := o.(type) {
	case *networkingv1.Ingress:
		// The remaining entries show that the status is from kelp.
		o.ManagedFields = slices.DeleteFunc(o.ManagedFields, func(f metav1.ManagedFieldsEntry) bool { return f.Manager != fieldManager })
		for i := range o.ManagedFields {
			o.ManagedFields[i].FieldsV1 = nil
		}
		delete(o.Annotations, corev1.LastAppliedConfigAnnotation)
		o.Labels = nil
	case *corev1.Service:
		kept := map[string]string{}
		for name, value := range o.Annotations {
			if strings.HasPrefix(name, traefikPrefix) {
				kept[name] = value
			}
		}
		return &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: o.Namespace, Name: o.Name, UID: o.UID, ResourceVersion: o.ResourceVersion, Annotations: kept},
			Spec:       corev1.ServiceSpec{Type: o.Spec.Type, Ports: o.Spec.Ports, ExternalName: o.Spec.ExternalName},
			Status:     corev1.ServiceStatus{LoadBalancer: o.Status.LoadBalancer},
		}, nil
	case *corev1.Secret: // a published one
		o.ManagedFields = nil
	case *metav1.PartialObjectMetadata:
		return &metav1.PartialObjectMetadata{
			TypeMeta: o.TypeMeta, ObjectMeta: metav1.ObjectMeta{Namespace: o.Namespace, Name: o.Name, UID: o.UID, ResourceVersion: o.ResourceVersion},
		}, nil
	}
	return o, nil
}

package kubeclient

import "k8s.io/apimachinery/pkg/api/meta"

// WithoutManagedFields is a transform for informers. It removes the managed fields of objects, which
// use most of the memory.
func WithoutManagedFields(o any) (any, error) {
	if accessor, err := meta.Accessor(o); err == nil {
		accessor.SetManagedFields(nil)
	}
	return o, nil
}

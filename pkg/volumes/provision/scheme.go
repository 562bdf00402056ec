package provision

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
)

// NewProvisionController adds the core types to the scheme of client-go, which has them already. All
// clients of the process read its maps without a lock, so that write can crash the process. Remove
// this when the library no longer calls AddToScheme (v13.0.0 does).
func init() {
	add := corev1.AddToScheme
	corev1.AddToScheme = func(s *runtime.Scheme) error {
		if s == scheme.Scheme {
			return nil
		}
		return add(s)
	}
}

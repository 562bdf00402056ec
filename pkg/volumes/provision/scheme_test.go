package provision

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/sig-storage-lib-external-provisioner/v13/controller"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Not parallel, because it changes the builder of the core types.
func TestControllerDoesNotWriteToTheSharedScheme(t *testing.T) {
	original := corev1.SchemeBuilder
	defer func() { corev1.SchemeBuilder = original }()
	corev1.SchemeBuilder.Register(func(s *runtime.Scheme) error {
		if s == scheme.Scheme {
			t.Error("types were added to the scheme that all clients read")
		}
		return nil
	})
	controller.NewProvisionController(t.Context(), fake.NewClientset(), volumedir.Provisioner, &provisioner{})
}

func TestOtherSchemesGetTheCoreTypes(t *testing.T) {
	t.Parallel()
	s := runtime.NewScheme()
	if err := corev1.AddToScheme(s); err != nil || !s.Recognizes(corev1.SchemeGroupVersion.WithKind("Pod")) {
		t.Errorf("a new scheme lacks the kind Pod: %v", err)
	}
}

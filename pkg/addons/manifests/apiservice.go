package manifests

import (
	"context"
	"fmt"

	"github.com/containerd/log"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
)

// removeRemote deletes an APIService that refers to a Service, if the manifest has one without a
// Service: the API server serves that API itself. Otherwise the discovery of API servers would
// contain the API of the Service until they restart, and namespaces could not be deleted when the
// Service is gone. The error is errDeleting after a deletion, so that the API servers notice it
// before the next attempt.
func removeRemote(ctx context.Context, r dynamic.ResourceInterface, o *unstructured.Unstructured) error {
	refers := func(o *unstructured.Unstructured) bool {
		service, _, _ := unstructured.NestedMap(o.Object, "spec", "service")
		return service != nil
	}
	if kind := o.GroupVersionKind(); kind.Kind != "APIService" || kind.Group != "apiregistration.k8s.io" || refers(o) {
		return nil
	}
	current, err := r.Get(ctx, o.GetName(), metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err), err == nil && !refers(current):
		return nil
	case err != nil:
		return fmt.Errorf("get current state: %w", err)
	}
	uid, version := current.GetUID(), current.GetResourceVersion()
	err = r.Delete(ctx, o.GetName(), metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &uid, ResourceVersion: &version}})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete the old object: %w", err)
	}
	log.G(ctx).WithField("name", refOf(o)).Info("replacing APIService, because the API server serves the API itself")
	return errDeleting
}

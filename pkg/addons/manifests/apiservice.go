package manifests

import (
	"context"
	"fmt"

	"github.com/containerd/log"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/kube-aggregator/pkg/apis/apiregistration/v1/helper"
)

// removeRemote deletes an APIService that refers to a Service, if the manifest has one without a
// Service: the API server serves that API itself. Otherwise the discovery of API servers would
// contain the API of the Service until they restart, and namespaces could not be deleted when the
// Service is gone. The error is errDeleting until the aggregator has dropped the old one.
func (c *client) removeRemote(ctx context.Context, r dynamic.ResourceInterface, o *unstructured.Unstructured) error {
	if !isLocalAPIService(o) {
		return nil
	}
	current, err := r.Get(ctx, o.GetName(), metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err) && c.packaged: // a definition can keep the API of a user in the discovery
		return checkDropped(c.groups, o.GetName())
	case apierrors.IsNotFound(err), err == nil && !refersToService(current):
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

// isLocalAPIService reports whether an object is the APIService of an API that the API server serves.
func isLocalAPIService(o *unstructured.Unstructured) bool {
	kind := o.GroupVersionKind()
	return kind.Kind == "APIService" && kind.Group == "apiregistration.k8s.io" && !refersToService(o)
}

func refersToService(apiService *unstructured.Unstructured) bool {
	service, _, _ := unstructured.NestedMap(apiService.Object, "spec", "service")
	return service != nil
}

// checkDropped returns errDeleting while the discovery has the API of a deleted APIService. The
// aggregator queues only names: it would take a deletion and a quick creation for an update.
func checkDropped(groups discovery.AggregatedDiscoveryInterface, name string) error {
	_, current, stale, err := groups.GroupsAndMaybeResources()
	if err != nil {
		return fmt.Errorf("discover APIs: %w", err)
	}
	if api := helper.APIServiceNameToGroupVersion(name); current[api] != nil || stale[api] != nil {
		return errDeleting
	}
	return nil
}

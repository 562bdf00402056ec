package traefik

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// establishTime limits the wait until the API server serves a new kind.
	establishTime = time.Minute
	fieldManager  = "kelp-ingress"
)

var apiServices = schema.GroupVersionResource{Group: "apiregistration.k8s.io", Version: "v1", Resource: "apiservices"}

// Install creates the definitions that do not exist, and waits until they are served. It never changes
// one, because it can be that of a real Traefik.
func Install(ctx context.Context, client dynamic.Interface) error {
	var resources []schema.GroupVersionResource
	var old []metav1.OwnerReference
	for _, group := range []string{Group, OldGroup} {
		for _, kind := range []string{MiddlewareKind, IngressRouteKind} {
			resources = append(resources, Resource(group, kind))
			d, err := ensure(ctx, client, definition(Resource(group, kind), kind))
			if err != nil {
				return fmt.Errorf("install CustomResourceDefinition %s: %w", Resource(group, kind).GroupResource(), err)
			}
			if group == OldGroup && d.GetAnnotations()[placeholderAnnotation] != "" {
				old = append(old, metav1.OwnerReference{APIVersion: d.GetAPIVersion(), Kind: d.GetKind(), Name: d.GetName(), UID: d.GetUID()})
			}
		}
	}
	return poll.Until(ctx, establishTime, func(ctx context.Context) error {
		for _, r := range resources {
			if _, err := client.Resource(r).List(ctx, metav1.ListOptions{Limit: 1}); err != nil {
				return fmt.Errorf("list %s: %w", r.GroupResource(), err)
			}
		}
		return preferCurrentGroup(ctx, client, old)
	})
}

// ensure returns the installed definition with the name of d, after creating it if there is none.
func ensure(ctx context.Context, client dynamic.Interface, d *apiextensionsv1.CustomResourceDefinition) (*unstructured.Unstructured, error) {
	definitions := client.Resource(apiextensionsv1.SchemeGroupVersion.WithResource("customresourcedefinitions"))
	installed, err := definitions.Get(ctx, d.Name, metav1.GetOptions{})
	if !apierrors.IsNotFound(err) {
		return installed, err
	}
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(d)
	if err != nil {
		return nil, err
	}
	installed, err = definitions.Create(ctx, &unstructured.Unstructured{Object: content}, metav1.CreateOptions{FieldManager: fieldManager})
	if apierrors.IsAlreadyExists(err) {
		return definitions.Get(ctx, d.Name, metav1.GetOptions{})
	}
	return installed, err
}

// preferCurrentGroup lowers the priority of the old group, which has these definitions of kelp. All
// groups of definitions have 1000, and kubectl get ingressroutes would choose the first in the alphabet.
// Without its label the API server no longer resets or deletes the APIService, so it needs owners.
func preferCurrentGroup(ctx context.Context, client dynamic.Interface, definitions []metav1.OwnerReference) error {
	if len(definitions) == 0 {
		return nil
	}
	owners, err := json.Marshal(definitions)
	if err != nil {
		return err
	}
	patch := fmt.Appendf(nil, `{"metadata": {"labels": {"kube-aggregator.kubernetes.io/automanaged": null}, "ownerReferences": %s}, "spec": {"groupPriorityMinimum": 900}}`, owners)
	if _, err := client.Resource(apiServices).Patch(ctx, Version+"."+OldGroup, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager}); err != nil {
		return fmt.Errorf("lower the priority of %s: %w", OldGroup, err)
	}
	return nil
}

package traefik

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// establishTime limits the wait until the API server serves a new kind.
const establishTime = time.Minute

// definition returns the definition of a kind. It accepts any spec, so it keeps the fields that kelp
// does not know for its events, and for a Traefik that is installed later. Its annotation lets a
// HelmChart replace it.
func definition(resource schema.GroupVersionResource, kind string) *apiextensionsv1.CustomResourceDefinition {
	spec := apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: new(true)}
	return &apiextensionsv1.CustomResourceDefinition{
		TypeMeta:   metav1.TypeMeta{APIVersion: apiextensionsv1.SchemeGroupVersion.String(), Kind: "CustomResourceDefinition"},
		ObjectMeta: metav1.ObjectMeta{Name: resource.GroupResource().String(), Annotations: map[string]string{"kelp.io/placeholder": "true"}},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: resource.Group, Scope: apiextensionsv1.NamespaceScoped,
			Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: kind, Plural: resource.Resource, Singular: strings.ToLower(kind)},
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
				Name: resource.Version, Served: true, Storage: true,
				Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &apiextensionsv1.JSONSchemaProps{
					Type: "object", Description: kind + " of Traefik, which the gateway of kelp serves.",
					Required: []string{"spec"}, Properties: map[string]apiextensionsv1.JSONSchemaProps{"spec": spec},
				}},
			}},
		},
	}
}

// Install creates the definitions that do not exist, and waits until they are served. It never changes
// one, because it can be that of a real Traefik.
func Install(ctx context.Context, client dynamic.Interface) error {
	definitions := client.Resource(apiextensionsv1.SchemeGroupVersion.WithResource("customresourcedefinitions"))
	for resource, kind := range map[schema.GroupVersionResource]string{Middlewares: MiddlewareKind, IngressRoutes: IngressRouteKind} {
		served := func(ctx context.Context) error {
			_, err := client.Resource(resource).List(ctx, metav1.ListOptions{Limit: 1})
			return err
		}
		if served(ctx) == nil {
			continue
		}
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(definition(resource, kind))
		if err == nil {
			_, err = definitions.Create(ctx, &unstructured.Unstructured{Object: content}, metav1.CreateOptions{FieldManager: "kelp-ingress"})
		}
		if err == nil || apierrors.IsAlreadyExists(err) {
			err = poll.Until(ctx, establishTime, served)
		}
		if err != nil {
			return fmt.Errorf("install CustomResourceDefinition %s: %w", resource.GroupResource(), err)
		}
	}
	return nil
}

// byID is the index of the objects by their ID.
const byID = "id"

// Informer returns an informer whose store has the results of Convert. It installs the definition
// again if that is deleted, such as with the release of a Traefik.
func Informer(client dynamic.Interface, factory dynamicinformer.DynamicSharedInformerFactory, resource schema.GroupVersionResource) (cache.SharedIndexInformer, error) {
	informer := factory.ForResource(resource).Informer()
	failed := func(ctx context.Context, r *cache.Reflector, err error) {
		if apierrors.IsNotFound(err) {
			err = Install(ctx, client)
		}
		if err != nil {
			cache.DefaultWatchErrorHandler(ctx, r, err)
		}
	}
	if err := errors.Join(informer.SetTransform(Convert), informer.SetWatchErrorHandlerWithContext(failed)); err != nil {
		return nil, fmt.Errorf("watch %s: %w", resource.Resource, err)
	}
	return informer, informer.AddIndexers(cache.Indexers{byID: func(o any) ([]string, error) {
		return []string{ID(o.(metav1.Object).GetNamespace(), o.(metav1.Object).GetName())}, nil
	}})
}

// WithID returns the Middlewares with an ID from the store of an Informer.
func WithID(store cache.Indexer, id string) []*Middleware {
	found, _ := store.ByIndex(byID, id) // fails only for unknown indexes
	list := make([]*Middleware, len(found))
	for i, o := range found {
		list[i] = o.(*Middleware)
	}
	return list
}

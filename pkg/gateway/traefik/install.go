package traefik

import (
	"context"
	"fmt"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	placeholders "github.com/kelp-project/kelp/pkg/internal/placeholder"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// establishTime limits the wait until the API server serves a new kind.
	establishTime = time.Minute
	fieldManager  = placeholders.TraefikManager
)

// defined lists the kinds that kelp defines.
var defined = []schema.GroupKind{
	{Group: Group, Kind: ServersTransportKind}, {Group: Group, Kind: MiddlewareKind}, {Group: Group, Kind: IngressRouteKind},
	{Group: OldGroup, Kind: MiddlewareKind}, {Group: OldGroup, Kind: IngressRouteKind},
	{Group: Group, Kind: TLSStoreKind}, {Group: OldGroup, Kind: TLSStoreKind},
}

// Install creates the definitions that do not exist, and waits until they are served. It never changes
// one, because it can be that of a real Traefik.
func Install(ctx context.Context, client dynamic.Interface) error {
	var resources []schema.GroupVersionResource
	for _, k := range defined {
		r := Resource(k.Group, k.Kind)
		if err := create(ctx, client, definition(r, k.Kind)); err != nil {
			return fmt.Errorf("install CustomResourceDefinition %s: %w", r.GroupResource(), err)
		}
		if k.Kind != ServersTransportKind { // kelp does not watch it
			resources = append(resources, r)
		}
	}
	return poll.Until(ctx, establishTime, func(ctx context.Context) error {
		for _, r := range resources {
			if _, err := client.Resource(r).List(ctx, metav1.ListOptions{Limit: 1}); err != nil {
				return fmt.Errorf("list %s: %w", r.GroupResource(), err)
			}
		}
		return nil
	})
}

// create creates a definition, unless one with its name exists.
func create(ctx context.Context, client dynamic.Interface, d *apiextensionsv1.CustomResourceDefinition) error {
	definitions := client.Resource(placeholders.Resource)
	if _, err := definitions.Get(ctx, d.Name, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
		return err
	}
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(d)
	if err == nil {
		_, err = definitions.Create(ctx, &unstructured.Unstructured{Object: content}, metav1.CreateOptions{FieldManager: fieldManager})
	}
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return placeholders.Yield(ctx, client, d.Name)
}

package gatewayapi

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/informers"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/tools/cache"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	gatewayinformers "sigs.k8s.io/gateway-api/pkg/client/informers/externalversions"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// baseResources are the resources of the Gateway API that this package always watches. The others
// matter only if there is a Gateway: the API server needs memory and time for each kind that a client
// requests.
var (
	baseResources  = []string{"gatewayclasses", "gateways"}
	otherResources = []string{"listenersets", "httproutes", "grpcroutes", tlsRoutes, "referencegrants", "backendtlspolicies"}
	watched        = slices.Concat(baseResources, otherResources)
)

// cluster caches the objects of the Gateway API, and those that they refer to.
type cluster struct {
	clients
	served    api
	addresses func() []config.AddressRange
	changed   wakeup.Signal
	pending   pending
	compiler  *compiler              // of the last pass, if it can be updated
	kinds     map[string]cache.Store // of the Gateway API, by resource
	others    *others                // nil until there is a Gateway
	gateways  gatewayinformers.SharedInformerFactory
	watches   kubewatch.Group
}

// others caches the objects that Gateways and routes refer to.
type others struct {
	services    corelisters.ServiceLister
	namespaces  corelisters.NamespaceLister
	documents   cache.Indexer // Secrets of this package, with the index byRoute
	references  *references
	middlewares *traefik.Cache
}

func newCluster(client clients, served api, addresses func() []config.AddressRange) *cluster {
	f := gatewayinformers.NewSharedInformerFactoryWithOptions(client.gateway, 0, gatewayinformers.WithTransform(trim))
	return &cluster{
		clients: client, served: served, addresses: addresses, changed: wakeup.New(), kinds: map[string]cache.Store{}, gateways: f,
		pending: pending{changes: noChanges()},
	}
}

// watchKinds watches resources of the Gateway API, if the API server serves them.
func (c *cluster) watchKinds(ctx context.Context, resources []string) error {
	for _, resource := range resources {
		if !slices.Contains(c.served.resources, resource) {
			continue
		}
		generic, err := c.gateways.ForResource(schema.GroupVersion(gatewayv1.GroupVersion).WithResource(resource))
		if err != nil {
			return err
		}
		kubewatch.OnChange(&c.watches, generic.Informer(), c.handler(kubewatch.SameSpec)) // this package writes the status
		c.kinds[resource] = generic.Informer().GetStore()
	}
	c.watches.Start(ctx, c.gateways)
	return ctx.Err()
}

// watchOthers watches the objects that Gateways and routes refer to. It caches only the metadata of
// Secrets and ConfigMaps.
func (c *cluster) watchOthers(ctx context.Context) error {
	if err := c.watchKinds(ctx, otherResources); err != nil {
		return err
	}
	if err := traefik.Install(ctx, c.dynamic); err != nil {
		return err
	}
	middlewares, err := traefik.NewCache(c.dynamic, traefik.MiddlewareKind, nil)
	if err != nil {
		return err
	}
	core := informers.NewSharedInformerFactoryWithOptions(c.kube, 0, informers.WithTransform(trim))
	own := informers.NewSharedInformerFactoryWithOptions(c.kube, 0, informers.WithNamespace(routing.Namespace), informers.WithTransform(trim),
		informers.WithTweakListOptions(func(o *metav1.ListOptions) { o.LabelSelector = routing.SourceLabel + "=" + source }))
	content := metadatainformer.NewSharedInformerFactoryWithOptions(c.metadata, 0, metadatainformer.WithTransform(trim))
	secrets, configMaps := content.ForResource(corev1.SchemeGroupVersion.WithResource("secrets")), content.ForResource(corev1.SchemeGroupVersion.WithResource("configmaps"))
	refs := newReferences(c.kube, secrets.Lister(), configMaps.Lister())
	published, unselected := own.Core().V1().Secrets().Informer(), refs.unaffected("Namespace")
	if err := published.AddIndexers(cache.Indexers{byRoute: routeIndex}); err != nil {
		return fmt.Errorf("index documents: %w", err)
	}
	for informer, unchanged := range map[cache.SharedIndexInformer]func(old, now any) bool{
		core.Core().V1().Services().Informer():   refs.unaffected("Service"),
		core.Core().V1().Namespaces().Informer(): func(old, now any) bool { return sameLabels(old, now) || unselected(old, now) },
		secrets.Informer():                       refs.unaffected("Secret"),
		configMaps.Informer():                    refs.unaffected("ConfigMap"),
		published:                                func(any, any) bool { return false },
	} {
		kubewatch.OnChange(&c.watches, informer, c.handler(unchanged))
	}
	middlewares.OnChange(&c.watches, c.handler(kubewatch.SameSpec))
	c.watches.Start(ctx, core, own, kubewatch.Metadata(content), middlewares)
	c.others = &others{
		services: core.Core().V1().Services().Lister(), namespaces: core.Core().V1().Namespaces().Lister(),
		documents: published.GetIndexer(), references: refs, middlewares: middlewares,
	}
	return ctx.Err()
}

// handler returns a function that wakes the loop, unless a change does not matter. For an addition or
// a deletion, it passes nil as the old object to unchanged.
func (c *cluster) handler(unchanged func(old, now any) bool) func(old, now any) {
	return func(old, now any) {
		if now == nil {
			old, now = nil, old
		}
		matters := !unchanged(old, now)
		if _, isRoute := routeOf(now); matters || isRoute { // the next pass corrects the status of a route
			c.pending.add(now)
		}
		if matters {
			c.changed.Send()
		}
	}
}

func sameLabels(old, now any) bool {
	before, ok := old.(metav1.Object)
	after, isObject := now.(metav1.Object)
	return ok && isObject && equality.Semantic.DeepEqual(before.GetLabels(), after.GetLabels())
}

// trim removes the fields that this package does not need.
func trim(o any) (any, error) {
	accessor, err := meta.Accessor(o)
	if err != nil {
		return o, nil //nolint:nilerr // a deleted object that the informer missed
	}
	accessor.SetManagedFields(nil)
	switch o := o.(type) {
	case *corev1.Namespace:
		o.Annotations = nil
	case *metav1.PartialObjectMetadata:
		o.Annotations, o.Labels, o.OwnerReferences, o.Finalizers = nil, nil, nil, nil
	default:
		delete(accessor.GetAnnotations(), corev1.LastAppliedConfigAnnotation)
	}
	return o, nil
}

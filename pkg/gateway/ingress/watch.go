package ingress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/informers"
	coreinformers "k8s.io/client-go/informers/core/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
)

// Time between attempts after an error. It grows from minRetry to maxRetry.
const (
	minRetry = 100 * time.Millisecond
	maxRetry = 10 * time.Second
)

// byReference is the index of Ingresses by the objects that they refer to, and byObject the index of
// published Secrets by the object for which they were written. The keys are those of the queue.
const (
	byReference = "reference"
	byObject    = "object"
	byShared    = "shared" // Ingresses by sharedKeys
)

// watch lists all objects, and returns a reconciler whose queue gets the keys of those that change.
func watch(ctx context.Context, all kubeclient.Set) (r *reconciler, stop func(), err error) {
	index := cache.Indexers{byReference: func(o any) ([]string, error) { return references(sourceOf(o).Ingress), nil }}
	routes, err := traefik.NewCache(all.Dynamic, traefik.IngressRouteKind, index)
	if err != nil {
		return nil, nil, err
	}
	middlewares, err := traefik.NewCache(all.Dynamic, traefik.MiddlewareKind, nil)
	if err != nil {
		return nil, nil, err
	}
	stores, err := traefik.NewCache(all.Dynamic, traefik.TLSStoreKind, nil)
	if err != nil {
		return nil, nil, err
	}
	factory := informers.NewSharedInformerFactoryWithOptions(all.Kube, 0, informers.WithTransform(trim))
	others := metadatainformer.NewSharedInformerFactoryWithOptions(all.Metadata, 0, metadatainformer.WithTransform(trim))
	ingresses, services, classes := factory.Networking().V1().Ingresses().Informer(), factory.Core().V1().Services(), factory.Networking().V1().IngressClasses()
	shared := cache.Indexers{byShared: func(o any) ([]string, error) { return sharedKeys(sourceOf(o).Ingress), nil }}
	if err := errors.Join(ingresses.AddIndexers(index), ingresses.AddIndexers(shared)); err != nil {
		return nil, nil, fmt.Errorf("index ingresses: %w", err)
	}
	published := factory.InformerFor(&corev1.Secret{}, func(client kubernetes.Interface, resync time.Duration) cache.SharedIndexInformer {
		indexers := cache.Indexers{byObject: func(o any) ([]string, error) { return []string{objectOf(o)}, nil }}
		return coreinformers.NewFilteredSecretInformer(client, routing.Namespace, resync, indexers, func(o *metav1.ListOptions) {
			o.LabelSelector = routing.SourceLabel + "=" + names.Ingress
		})
	})
	r = &reconciler{
		client: all.Kube, services: services.Lister(), classes: classes.Lister(), published: published.GetIndexer(),
		queue:       workqueue.NewTypedRateLimitingQueue(workqueue.NewTypedItemExponentialFailureRateLimiter[string](minRetry, maxRetry)),
		sources:     map[string]store{ingressKind: ingresses.GetIndexer(), traefik.IngressRouteKind: routes},
		middlewares: middlewares, stores: stores, problems: map[string]problem{},
	}
	r.chartConfigs = newOptional[apis.HelmChartConfig](all.Dynamic, apis.HelmChartConfigs, "metadata.name="+traefikClass, r.settingsChanged)
	r.grants = newOptional[gatewayv1.ReferenceGrant](all.Dynamic, referenceGrants, "", r.permissionsChanged)
	watches := &kubewatch.Group{}
	kubewatch.OnChange(watches, ingresses, r.sourceChanged)
	kubewatch.OnChange(watches, services.Informer(), r.serviceChanged)
	kubewatch.Notify(watches, classes.Informer(), r.classChanged)
	kubewatch.OnChange(watches, published, r.publishedChanged)
	kubewatch.OnChange(watches, others.ForResource(corev1.SchemeGroupVersion.WithResource("secrets")).Informer(), r.referredChanged(secretKind))
	kubewatch.OnChange(watches, others.ForResource(corev1.SchemeGroupVersion.WithResource("configmaps")).Informer(), r.referredChanged(configMapKind))
	routes.OnChange(watches, r.sourceChanged)
	middlewares.OnChange(watches, r.middlewareChanged)
	stores.OnChange(watches, func(_, _ any) { r.settingsChanged() })
	watches.Start(ctx, factory, kubewatch.Metadata(others), routes, middlewares, stores, r.chartConfigs, r.grants)
	return r, watches.Stop, nil
}

func (r *reconciler) sourceChanged(before, after any) {
	old, now := sourceOf(before), sourceOf(after)
	sameSpec := before != nil && after != nil && old.route == nil && kubewatch.SameSpec(old.Ingress, now.Ingress)
	for _, s := range []source{old, now} {
		if s.Ingress == nil {
			continue
		}
		r.queue.Add(s.key())
		if !sameSpec {
			r.addCertificates(s.Ingress)
			if s.route == nil {
				r.uses.each(anyIngress, r.queue.Add)
			}
			for _, setting := range sharedKeys(s.Ingress) {
				r.uses.each(setting, r.queue.Add)
			}
		}
	}
}

func (r *reconciler) middlewareChanged(before, after any) {
	if m, ok := cmp.Or(after, before).(*traefik.Middleware); ok {
		r.uses.each(key(traefik.MiddlewareKind, traefik.ID(m.Namespace, m.Name)), r.queue.Add)
	}
}

// addCertificates adds the certificates of an Ingress, and the listener that lists them, to the queue.
func (r *reconciler) addCertificates(in *networkingv1.Ingress) {
	for _, t := range in.Spec.TLS {
		r.used.forget(key(secretKind, in.Namespace, t.SecretName))
	}
	if tooLarge(in) {
		return
	}
	for _, t := range in.Spec.TLS {
		if t.SecretName != "" {
			r.queue.Add(key(secretKind, in.Namespace, t.SecretName))
		}
	}
	if len(in.Spec.TLS) > 0 {
		r.queue.Add(key(ingressKind, listenerHTTPS))
	}
}

// classChanged processes all Ingresses, because each can be served from now on, or no longer.
func (r *reconciler) classChanged() {
	r.settingsChanged()
	r.addAll(r.addCertificates)
}

// addAll adds all Ingresses to the queue.
func (r *reconciler) addAll(each func(*networkingv1.Ingress)) {
	for _, store := range r.sources {
		for _, o := range store.List() {
			s := sourceOf(o)
			r.queue.Add(s.key())
			each(s.Ingress)
		}
	}
}

func (r *reconciler) serviceChanged(old, now *corev1.Service) {
	if old != nil && now != nil && equality.Semantic.DeepEqual(old.Spec, now.Spec) && equality.Semantic.DeepEqual(old.Annotations, now.Annotations) &&
		equality.Semantic.DeepEqual(old.Status, now.Status) {
		return
	}
	now = cmp.Or(now, old)
	if now.Namespace == routing.Namespace && now.Name == names.Gateway {
		r.addAll(func(*networkingv1.Ingress) {}) // their status has its address
	}
	r.addReferring(key(serviceKind, now.Namespace, now.Name))
}

// referredChanged returns a function for changes of Secrets or ConfigMaps.
func (r *reconciler) referredChanged(kind string) func(before, after *metav1.PartialObjectMetadata) {
	return func(before, after *metav1.PartialObjectMetadata) {
		o := cmp.Or(after, before)
		if object := key(kind, o.Namespace, o.Name); r.addReferring(object) && kind == secretKind {
			r.queue.Add(object)
		}
	}
}

// addReferring adds the Ingresses that refer to an object to the queue. It returns false if there are
// none.
func (r *reconciler) addReferring(object string) bool {
	list := r.referring(object)
	for _, s := range list {
		r.queue.Add(s.key())
	}
	r.uses.each(object, r.queue.Add)
	return len(list) > 0
}

// publishedChanged corrects documents that others have changed, and those that are outdated because
// this component did not run.
func (r *reconciler) publishedChanged(before, after any) {
	object := objectOf(cmp.Or(after, before))
	r.queue.Add(object)
	if kind, _, _ := parse(object); kind == secretKind {
		r.used.forget(object)
		r.queue.Add(key(ingressKind, listenerHTTPS)) // lists the certificates
	}
}

func objectOf(o any) string { return o.(*corev1.Secret).Annotations[documents.ObjectAnnotation] }

package source

import (
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Target receives all objects of a type at the start, and then each change.
type Target[T any] interface {
	Replace(all []*T)
	Update(object *T)
	Delete(object *T)
}

// Source watches the API.
type Source struct{ documents, endpoints *cache.Reflector }

// New returns a Source that passes the objects to their targets.
func New(config *rest.Config, documents Target[corev1.Secret], endpoints Target[discoveryv1.EndpointSlice]) (*Source, error) {
	core, err := client(config, "/api", corev1.SchemeGroupVersion)
	if err != nil {
		return nil, err
	}
	discovery, err := client(config, "/apis", discoveryv1.SchemeGroupVersion)
	if err != nil {
		return nil, err
	}
	secrets := cache.NewFilteredListWatchFromClient(core, "secrets", routing.Namespace, func(o *metav1.ListOptions) { o.LabelSelector = routing.Label })
	slices := cache.NewFilteredListWatchFromClient(discovery, "endpointslices", metav1.NamespaceAll, func(*metav1.ListOptions) {})
	return &Source{
		documents: cache.NewReflectorWithOptions(secrets, &corev1.Secret{}, store[corev1.Secret]{documents}, cache.ReflectorOptions{Backoff: reconnect()}),
		endpoints: cache.NewReflectorWithOptions(slices, &discoveryv1.EndpointSlice{}, store[discoveryv1.EndpointSlice]{endpoints}, cache.ReflectorOptions{Backoff: reconnect()}),
	}, nil
}

// reconnect returns the pauses between attempts to reach the API. With client-go's default of up to
// 30 seconds, requests would be sent to removed endpoints for as long after a restart of a server.
func reconnect() *wait.Backoff {
	return &wait.Backoff{Duration: 500 * time.Millisecond, Factor: 1.5, Jitter: 0.5, Steps: 10, Cap: 4 * time.Second}
}

// Run watches until ctx is done. It connects again if the API was unreachable.
func (s *Source) Run(ctx context.Context) {
	var running sync.WaitGroup
	running.Go(func() { s.documents.RunWithContext(ctx) })
	running.Go(func() { s.endpoints.RunWithContext(ctx) })
	running.Wait()
}

// client returns a client for an API group.
func client(config *rest.Config, path string, version schema.GroupVersion) (*rest.RESTClient, error) {
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{corev1.AddToScheme, discoveryv1.AddToScheme} {
		if err := add(scheme); err != nil {
			return nil, fmt.Errorf("register types: %w", err)
		}
	}
	config = rest.CopyConfig(config)
	config.APIPath, config.GroupVersion = path, &version
	config.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	config.ContentType = runtime.ContentTypeProtobuf
	c, err := rest.RESTClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("create client for %s: %w", version, err)
	}
	return c, nil
}

// store adapts a Target to the interface of client-go.
type store[T any] struct{ to Target[T] }

// Add implements cache.ReflectorStore.
func (s store[T]) Add(object any) error { return s.Update(object) }

// Update implements cache.ReflectorStore.
func (s store[T]) Update(object any) error {
	typed, err := as[T](object)
	if err == nil {
		s.to.Update(typed)
	}
	return err
}

// Delete implements cache.ReflectorStore.
func (s store[T]) Delete(object any) error {
	typed, err := as[T](object)
	if err == nil {
		s.to.Delete(typed)
	}
	return err
}

// Replace implements cache.ReflectorStore.
func (s store[T]) Replace(objects []any, _ string) error {
	all := make([]*T, 0, len(objects))
	for _, object := range objects {
		typed, err := as[T](object)
		if err != nil {
			return err
		}
		all = append(all, typed)
	}
	s.to.Replace(all)
	return nil
}

// Resync implements cache.ReflectorStore.
func (s store[T]) Resync() error { return nil }

func as[T any](object any) (*T, error) {
	typed, ok := object.(*T)
	if !ok {
		return nil, fmt.Errorf("the API sent a %T", object)
	}
	return typed, nil
}

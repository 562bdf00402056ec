package ingress

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// listTime limits the wait for the first list of an optional kind.
const listTime = time.Minute

// optional caches a kind whose definition can be missing. Its watch starts with the first call of list,
// because the API server needs memory for each kind that a client requests.
type optional[T any] struct {
	resource  schema.GroupVersionResource
	informer  cache.SharedIndexInformer
	wanted    chan struct{}
	want      sync.Once
	undefined atomic.Bool
	running   sync.WaitGroup
}

func newOptional[T any](client dynamic.Interface, resource schema.GroupVersionResource, fields string, changed func()) *optional[T] {
	o := &optional[T]{resource: resource, wanted: make(chan struct{})}
	o.informer = dynamicinformer.NewFilteredDynamicInformer(client, resource, metav1.NamespaceAll, 0, nil, func(l *metav1.ListOptions) { l.FieldSelector = fields }).Informer()
	_ = o.informer.SetWatchErrorHandlerWithContext(func(ctx context.Context, r *cache.Reflector, err error) { // fails only after the start
		if apierrors.IsNotFound(err) {
			o.undefined.Store(true)
		} else {
			cache.DefaultWatchErrorHandler(ctx, r, err)
		}
	})
	kubewatch.Notify(nil, o.informer, changed)
	return o
}

// StartWithContext implements kubewatch.Factory.
func (o *optional[T]) StartWithContext(ctx context.Context) {
	o.running.Go(func() {
		select {
		case <-o.wanted:
			o.informer.RunWithContext(ctx)
		case <-ctx.Done():
		}
	})
}

// Shutdown implements kubewatch.Factory.
func (o *optional[T]) Shutdown() { o.running.Wait() }

// list returns the objects. There are none without a definition.
func (o *optional[T]) list(ctx context.Context) (list []*T, err error) {
	o.want.Do(func() { close(o.wanted) })
	err = poll.Until(ctx, listTime, func(context.Context) error {
		if o.informer.HasSynced() || o.undefined.Load() {
			return nil
		}
		return fmt.Errorf("%s have not been listed yet", o.resource.Resource)
	})
	for _, u := range kubewatch.Typed[*unstructured.Unstructured](o.informer.GetStore().List()) {
		if err := DecodeInto(&list, u); err != nil { // an object of one tenant must not hide those of others
			log.G(ctx).WithError(err).Warn("ignoring invalid object")
		}
	}
	return list, err
}

package traefik

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
)

// byID is the index of the objects by their ID.
const byID = "id"

// Cache contains the objects of one kind, as the results of Convert. As in Traefik 2.10, an object of
// the current API group hides one of the old group with the same name.
type Cache struct {
	current, old cache.SharedIndexInformer
	running      sync.WaitGroup
}

// NewCache returns a Cache that is not running. It installs the definitions again if they are deleted,
// such as with the release of a Traefik.
func NewCache(client dynamic.Interface, kind string, indexers cache.Indexers) (*Cache, error) {
	failed := func(ctx context.Context, r *cache.Reflector, err error) {
		if apierrors.IsNotFound(err) {
			err = Install(ctx, client)
		}
		if err != nil {
			cache.DefaultWatchErrorHandler(ctx, r, err)
		}
	}
	var problems []error
	informer := func(group string) cache.SharedIndexInformer {
		own := cache.Indexers{byID: func(o any) ([]string, error) {
			return []string{ID(o.(metav1.Object).GetNamespace(), o.(metav1.Object).GetName())}, nil
		}}
		i := dynamicinformer.NewFilteredDynamicInformer(client, Resource(group, kind), metav1.NamespaceAll, 0, own, nil).Informer()
		problems = append(problems, i.SetTransform(Convert), i.SetWatchErrorHandlerWithContext(failed), i.AddIndexers(indexers))
		return i
	}
	c := &Cache{current: informer(Group), old: informer(OldGroup)}
	if err := errors.Join(problems...); err != nil {
		return nil, fmt.Errorf("watch %ss: %w", kind, err)
	}
	return c, nil
}

// OnChange is kubewatch.OnChange for both API groups. An object that is no longer hidden counts as added.
func (c *Cache) OnChange(g *kubewatch.Group, changed func(before, after any)) {
	kubewatch.OnChange(g, c.old, changed)
	kubewatch.OnChange(g, c.current, func(before, after any) {
		changed(before, after)
		if after != nil {
			return
		}
		if hidden, exists, _ := c.old.GetStore().Get(before); exists { // all objects have a name
			changed(nil, hidden)
		}
	})
}

// StartWithContext implements kubewatch.Factory.
func (c *Cache) StartWithContext(ctx context.Context) {
	c.running.Go(func() { c.current.RunWithContext(ctx) })
	c.running.Go(func() { c.old.RunWithContext(ctx) })
}

// Shutdown waits until the watches have stopped. Their context must be done.
func (c *Cache) Shutdown() { c.running.Wait() }

// GetByKey returns the object NAMESPACE/NAME.
func (c *Cache) GetByKey(key string) (o any, exists bool, err error) {
	if o, exists, err = c.current.GetStore().GetByKey(key); exists || err != nil {
		return o, exists, err
	}
	return c.old.GetStore().GetByKey(key)
}

// List returns all objects.
func (c *Cache) List() []any {
	return append(c.current.GetStore().List(), c.visible(c.old.GetStore().List())...)
}

// ByIndex returns the objects with a value in an index.
func (c *Cache) ByIndex(index, value string) ([]any, error) {
	current, err := c.current.GetIndexer().ByIndex(index, value)
	old, _ := c.old.GetIndexer().ByIndex(index, value) // has the same indexes
	return append(current, c.visible(old)...), err
}

func (c *Cache) visible(old []any) []any {
	return slices.DeleteFunc(old, func(o any) bool {
		_, hidden, _ := c.current.GetStore().Get(o) // all objects have a name
		return hidden
	})
}

// WithID returns the Middlewares with an ID.
func (c *Cache) WithID(id string) []*Middleware {
	found, _ := c.ByIndex(byID, id) // fails only for unknown indexes
	return kubewatch.Typed[*Middleware](found)
}

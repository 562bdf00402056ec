package kubewatch

import (
	"context"
	"maps"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"
)

// Factory runs informers.
type Factory interface {
	StartWithContext(context.Context)
	Shutdown()
}

// Metadata returns a factory of metadata informers as a Factory.
//
// Upstream (client-go 0.37): the factory has StartWithContext, but its interface does not. Remove it
// when it has. TestGroupWatchesMetadata fails if the factory loses the method.
func Metadata(factory metadatainformer.SharedInformerFactory) Factory { return factory.(Factory) }

// Group contains the watches of a component. Its zero value is empty. It is not safe for concurrent
// use.
type Group struct {
	listed    []cache.DoneChecker
	cancels   []context.CancelFunc
	factories []Factory
}

// OnChange calls changed with the object before and after each change, one call at a time. Before is
// nil if the object was added or first listed. After is nil if it was deleted, also while the watch
// was interrupted. T is the type of the informer's objects, or an interface that they implement.
//
// The next Start of the group waits for the informer. The group is nil if nothing needs to wait.
func OnChange[T any](g *Group, informer cache.SharedInformer, changed func(before, after T)) {
	var none T
	registration, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(o any) { changed(none, o.(T)) },
		UpdateFunc: func(before, after any) { changed(before.(T), after.(T)) },
		DeleteFunc: func(o any) {
			if last, missed := o.(cache.DeletedFinalStateUnknown); missed {
				o = last.Obj
			}
			if o != nil {
				changed(o.(T), none)
			}
		},
	})
	if err == nil && g != nil { // it fails only if the informer has stopped, and has no more changes
		g.listed = append(g.listed, registration.HasSyncedChecker())
	}
}

// Notify is OnChange for a function that does not need the objects.
func Notify(g *Group, informer cache.SharedInformer, changed func()) {
	OnChange(g, informer, func(_, _ any) { changed() })
}

// Start runs the informers of factories until ctx is done or Stop is called. It returns true when the
// functions of the group have been called for all existing objects, and false if ctx is done first.
// It can be called again for more informers.
func (g *Group) Start(ctx context.Context, factories ...Factory) bool {
	ctx, cancel := context.WithCancel(ctx)
	g.cancels, g.factories = append(g.cancels, cancel), append(g.factories, factories...)
	for _, f := range factories {
		f.StartWithContext(ctx)
	}
	return cache.WaitFor(ctx, "", g.listed...)
}

// Stop stops the informers, and waits until they and their functions have returned.
func (g *Group) Stop() {
	for _, cancel := range g.cancels { // all first: a factory can have been started several times
		cancel()
	}
	for _, f := range g.factories {
		f.Shutdown()
	}
}

// SameSpec reports whether an object has kept its spec and annotations. It is false if one is nil.
func SameSpec(before, after any) bool {
	old, existed := before.(metav1.Object)
	now, exists := after.(metav1.Object)
	return existed && exists && old.GetUID() == now.GetUID() && old.GetGeneration() == now.GetGeneration() && maps.Equal(old.GetAnnotations(), now.GetAnnotations())
}

// Typed returns the objects of a cache, which must all have the type T.
func Typed[T any](objects []any) (list []T) {
	for _, o := range objects {
		list = append(list, o.(T))
	}
	return list
}

// Work processes the keys of a queue until ctx is done. Then it shuts the queue down, and waits for
// the workers.
func Work[K comparable](ctx context.Context, queue workqueue.TypedInterface[K], workers int, process func(context.Context, K)) {
	var running sync.WaitGroup
	for range workers {
		running.Go(func() {
			for key, ended := queue.Get(); !ended; key, ended = queue.Get() {
				process(ctx, key)
				queue.Done(key)
			}
		})
	}
	<-ctx.Done()
	queue.ShutDown()
	running.Wait()
}

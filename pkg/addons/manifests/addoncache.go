package manifests

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"

	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

const (
	// watchFrom is the number of Addons and of their objects from which they are watched. A list of
	// fewer is cheap, and the packaged components alone need no watch.
	watchFrom = 100
	// watchPatience is how long the watch may take to deliver a write. Then the Addons are listed.
	watchPatience = 2 * time.Second
	// prunedAnnotation is the time at which kelp last checked which objects of an Addon to prune.
	prunedAnnotation = "kelp.io/prune-checked"
)

// addonCache reads the Addons. Unlike an informer, it never returns a state from before the last write
// of its caller. In case of doubt it lists them again. Only one goroutine may call its methods.
type addonCache struct {
	resource dynamic.ResourceInterface
	stop     context.CancelFunc // ends the watch; nil before the first one
	watching sync.WaitGroup
	changed  wakeup.Signal
	written  string          // resource version of the last write
	deleted  map[string]bool // Addons whose deletion the watch may not have delivered yet

	mu      sync.Mutex
	addons  map[string]Addon // by name; nil without a watch
	version string           // resource version of addons
}

func newAddonCache(resource dynamic.ResourceInterface) *addonCache {
	return &addonCache{resource: resource, changed: wakeup.New(), deleted: map[string]bool{}}
}

// all returns the Addons by name. Recent writes of other servers can be missing. It may start a watch
// that runs until ctx is done or close is called.
func (c *addonCache) all(ctx context.Context) (map[string]Addon, error) {
	timeout := time.After(watchPatience)
	for c.behind() {
		select {
		case <-c.changed:
		case <-timeout:
			return c.list(ctx)
		}
	}
	if addons := c.watched(); addons != nil {
		return addons, nil
	}
	return c.list(ctx)
}

// latest is all, with each write that was complete before the call. It writes an annotation of the
// Addon with this name: the watch delivers all earlier writes before that one.
func (c *addonCache) latest(ctx context.Context, name string) (map[string]Addon, error) {
	if c.watched() != nil {
		patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, prunedAnnotation, time.Now().UTC().Format(time.RFC3339Nano))
		c.wrote(c.resource.Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager}))
	}
	return c.all(ctx)
}

// wrote records the result of a write. One that has failed may still have had an effect.
func (c *addonCache) wrote(o *unstructured.Unstructured, err error) {
	if err != nil {
		c.close()
		return
	}
	delete(c.deleted, o.GetName())
	if older(c.written, o.GetResourceVersion()) { // a write without a change returns an earlier version
		c.written = o.GetResourceVersion()
	}
}

// removed records that an Addon was deleted.
func (c *addonCache) removed(name string) { c.deleted[name] = true }

// close ends the watch, if there is one.
func (c *addonCache) close() {
	if c.stop != nil {
		c.stop()
	}
	c.watching.Wait()
}

// older reports whether a resource version precedes another one, or one of them is invalid.
func older(a, b string) bool {
	order, err := resourceversion.CompareResourceVersion(a, b)
	return err != nil || order < 0
}

// behind reports whether there is a watch that has not delivered all writes yet.
func (c *addonCache) behind() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.deleted, func(name string, _ bool) bool {
		_, cached := c.addons[name]
		return !cached && !older(c.version, c.written)
	})
	return c.addons != nil && (len(c.deleted) > 0 || older(c.version, c.written))
}

// watched returns a copy of the Addons, or nil without a watch.
func (c *addonCache) watched() map[string]Addon {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.addons)
}

// list reads all Addons from the API server, and watches them if there are many.
func (c *addonCache) list(ctx context.Context) (map[string]Addon, error) {
	c.close()
	clear(c.deleted)
	list, err := c.resource.List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list addons: %w", err)
	}
	addons, size := map[string]Addon{}, 0
	for i := range list.Items {
		a, err := addonFrom(&list.Items[i])
		if err != nil {
			return nil, err
		}
		addons[a.Name] = a
		size += 1 + len(a.Objects)
	}
	if size >= watchFrom {
		c.addons, c.version, c.written = maps.Clone(addons), list.GetResourceVersion(), list.GetResourceVersion()
		ctx, c.stop = context.WithCancel(ctx)
		c.watching.Go(func() { c.follow(ctx, list.GetResourceVersion()) })
	}
	return addons, nil
}

// follow applies the changes after a resource version until the watch ends. It ignores the reason:
// the next list reports an error that lasts.
func (c *addonCache) follow(ctx context.Context, version string) {
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.addons = nil
		c.changed.Send()
	}()
	w, err := c.resource.Watch(ctx, metav1.ListOptions{ResourceVersion: version})
	if err != nil {
		return
	}
	defer w.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case e := <-w.ResultChan():
			if !c.apply(e) {
				return
			}
		}
	}
}

// apply applies an event. It returns false if the watch has ended or failed.
func (c *addonCache) apply(e watch.Event) bool {
	o, ok := e.Object.(*unstructured.Unstructured)
	if !ok || e.Type == watch.Error {
		return false
	}
	a, err := addonFrom(o)
	if err != nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.addons[a.Name] = a; e.Type == watch.Deleted {
		delete(c.addons, a.Name)
	}
	c.version = o.GetResourceVersion()
	c.changed.Send()
	return true
}

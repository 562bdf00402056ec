package nodecache

import (
	"context"
	"errors"
	"reflect"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/informers"
	coreinformers "k8s.io/client-go/informers/core/v1"
	"k8s.io/client-go/kubernetes"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/watchhealth"
)

// Cache watches the Nodes while at least one component uses them. It is safe for concurrent use.
type Cache struct {
	connect func() (kubernetes.Interface, error)

	mu    sync.Mutex
	users int
	nodes coreinformers.NodeInformer // nil without users
	stop  func()
	watch *watchhealth.Monitor
}

// New returns a Cache that reads Nodes with the client that connect returns.
func New(connect func() (kubernetes.Interface, error)) *Cache { return &Cache{connect: connect} }

// Open returns the Nodes for a component, which must call Close. The component of ctx is degraded while
// the watch keeps failing.
func (c *Cache) Open(ctx context.Context) (*Nodes, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.users == 0 {
		client, err := c.connect()
		if err != nil {
			return nil, err
		}
		factory := informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithTransform(trim))
		c.nodes = factory.Core().V1().Nodes()
		c.nodes.Informer()                                           // otherwise Start does not start it
		watching, cancel := context.WithCancel(context.Background()) // the watch can outlive this component
		watching, c.watch = watchhealth.New(watching)
		factory.StartWithContext(watching)
		c.stop = func() {
			cancel()
			factory.Shutdown()
		}
	}
	c.users++
	return &Nodes{cache: c, informer: &informer{SharedIndexInformer: c.nodes.Informer()}, lister: c.nodes.Lister(), unshare: c.watch.Share(ctx)}, nil
}

func (c *Cache) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.users--; c.users == 0 {
		c.stop()
		c.nodes, c.stop, c.watch = nil, nil, nil
	}
}

// Nodes are the Nodes as one component uses them.
type Nodes struct {
	cache    *Cache
	informer *informer
	lister   corelisters.NodeLister
	unshare  func()
}

// Nodes is also for the controllers of Kubernetes.
var _ coreinformers.NodeInformer = (*Nodes)(nil)

// Informer returns an informer whose event handlers end with Close.
func (n *Nodes) Informer() cache.SharedIndexInformer { return n.informer }

// Lister returns the lister. Its Nodes must not be changed.
func (n *Nodes) Lister() corelisters.NodeLister { return n.lister }

// ErrStopped is returned by WaitForSync if its context ends first.
var ErrStopped = errors.New("stopped while listing nodes")

// WaitForSync waits until all Nodes have been listed.
func (n *Nodes) WaitForSync(ctx context.Context) error {
	if !cache.WaitForCacheSync(ctx.Done(), n.informer.HasSynced) {
		return ErrStopped
	}
	return nil
}

// OnChange calls changed when a Node is added or deleted, or a field changes that the cache stores.
// Heartbeats are no changes. The group is that of kubewatch.OnChange.
func (n *Nodes) OnChange(g *kubewatch.Group, changed func()) {
	kubewatch.OnChange(g, n.informer, func(before, after *corev1.Node) {
		if before == nil || after == nil || !equal(before, after) {
			changed()
		}
	})
}

// Close removes the component's event handlers. The watch ends with the last component.
func (n *Nodes) Close() {
	n.informer.removeHandlers()
	n.unshare()
	n.cache.release()
}

// informer stores the event handlers of a component, to remove them.
type informer struct {
	cache.SharedIndexInformer
	mu       sync.Mutex
	handlers []cache.ResourceEventHandlerRegistration
}

// AddEventHandler adds a handler until the component ends.
func (i *informer) AddEventHandler(handler cache.ResourceEventHandler) (cache.ResourceEventHandlerRegistration, error) {
	registration, err := i.SharedIndexInformer.AddEventHandler(handler)
	if err == nil {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.handlers = append(i.handlers, registration)
	}
	return registration, err
}

func (i *informer) removeHandlers() {
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, h := range i.handlers {
		_ = i.SharedIndexInformer.RemoveEventHandler(h) // fails only for handlers of other informers
	}
	i.handlers = nil
}

// equal reports whether two versions of a Node have the same content.
func equal(a, b *corev1.Node) bool {
	same := *a
	same.ResourceVersion = b.ResourceVersion
	return reflect.DeepEqual(&same, b)
}

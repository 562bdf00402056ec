package creations

import (
	"context"
	"sync"

	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/plugin/namespace/lifecycle"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
)

// PluginName is the name of the admission plugin.
const PluginName = "NamespaceRecheck"

// Counter counts the admitted creations whose requests have not ended. Its zero value is empty.
type Counter struct {
	mu      sync.Mutex
	pending map[string]int // by namespace
}

// IsPending reports whether this API server may still store a new object in a namespace.
func (c *Counter) IsPending(namespace string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pending[namespace] > 0
}

func (c *Counter) add(namespace string, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pending == nil {
		c.pending = map[string]int{}
	}
	if c.pending[namespace] += n; c.pending[namespace] == 0 {
		delete(c.pending, namespace)
	}
}

// plugin runs upstream's check, which is a mutating plugin, as a validating one.
type plugin struct {
	*admission.Handler
	check   *lifecycle.Lifecycle
	counter *Counter
}

var _ admission.ValidationInterface = plugin{}

// NewPlugin returns the admission plugin. It must be the last one.
func NewPlugin(counter *Counter) (admission.Interface, error) {
	check, err := lifecycle.NewLifecycle(nil)
	return plugin{admission.NewHandler(admission.Create), check, counter}, err
}

// SetExternalKubeClientSet implements initializer.WantsExternalKubeClientSet.
func (p plugin) SetExternalKubeClientSet(client kubernetes.Interface) {
	p.check.SetExternalKubeClientSet(client)
}

// SetExternalKubeInformerFactory implements initializer.WantsExternalKubeInformerFactory.
func (p plugin) SetExternalKubeInformerFactory(f informers.SharedInformerFactory) {
	p.check.SetExternalKubeInformerFactory(f)
}

// ValidateInitialization returns an error if the plugin is not initialized.
func (p plugin) ValidateInitialization() error { return p.check.ValidateInitialization() }

// Validate rejects an object whose namespace is gone or terminating by now.
func (p plugin) Validate(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
	namespace := a.GetNamespace()
	p.counter.add(namespace, 1) // first, so that no creation is unknown after it has passed the check
	context.AfterFunc(ctx, func() { p.counter.add(namespace, -1) })
	return p.check.Admit(ctx, a, o)
}

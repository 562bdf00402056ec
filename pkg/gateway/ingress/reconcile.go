package ingress

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"
	corelisters "k8s.io/client-go/listers/core/v1"
	networkinglisters "k8s.io/client-go/listers/networking/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/latest"
)

// reconciler publishes the documents of the objects in its queue: of Ingresses and IngressRoutes, of
// the Secrets with their certificates, and of the listeners.
type reconciler struct {
	client      kubernetes.Interface
	domain      string
	queue       workqueue.TypedRateLimitingInterface[string]
	sources     map[string]store // Ingresses and IngressRoutes, by kind
	middlewares *traefik.Cache
	uses        uses
	used        usedCertificates
	published   cache.Indexer
	services    corelisters.ServiceLister
	classes     networkinglisters.IngressClassLister

	config       *latest.Value[config.Gateway]
	stores       *traefik.Cache
	chartConfigs *optional[apis.HelmChartConfig]
	grants       *optional[gatewayv1.ReferenceGrant]
	settings     latest.Value[settings]

	mu       sync.Mutex
	problems map[string]problem // by key of the source
}

// store is the cache of a kind.
type store interface {
	GetByKey(key string) (o any, exists bool, err error)
	List() []any
	ByIndex(index, value string) ([]any, error)
}

// process reconciles an object of the queue, and adds it again after an error.
func (r *reconciler) process(ctx context.Context, object string) {
	err := r.reconcile(ctx, object)
	switch {
	case err == nil:
		r.queue.Forget(object)
		return
	case ctx.Err() == nil && !documents.NotDeployed(err):
		log.G(ctx).WithError(err).WithField("name", object).Warn("failed to update gateway configuration, retrying")
	}
	r.queue.AddRateLimited(object)
}

func (r *reconciler) reconcile(ctx context.Context, object string) error {
	switch kind, namespace, name := parse(object); {
	case object == settingsKey:
		return r.updateSettings(ctx)
	case kind == ingressKind && namespace == "":
		return r.publishListener(ctx, name)
	case r.sources[kind] != nil:
		return r.reconcileSource(ctx, object)
	case kind == secretKind:
		return r.publishCertificate(ctx, namespace, name)
	}
	return nil
}

// reconcileSource publishes the route of an Ingress or IngressRoute, and updates its status and events.
func (r *reconciler) reconcileSource(ctx context.Context, object string) error {
	kind, namespace, name := parse(object)
	cached, exists, err := r.sources[kind].GetByKey(namespace + "/" + name)
	if err != nil {
		return fmt.Errorf("get %s: %w", object, err)
	}
	r.uses.forget(object)
	if !exists {
		r.forget(object)
		return r.publish(ctx, object, newSet())
	}
	s, set := sourceOf(cached), newSet()
	class, served := r.classOf(s)
	var problems []string
	if served {
		if set, problems, err = r.compile(ctx, s, class); err != nil {
			return err
		}
	} else if s.DeletionTimestamp == nil && len(s.Status.LoadBalancer.Ingress) == 0 { // else another controller serves it
		set, problems = r.unserved(s)
	}
	r.report(ctx, s, problems)
	if err := r.publish(ctx, object, set); err != nil || s.route != nil {
		return err
	}
	return r.writeStatus(ctx, s.Ingress, served)
}

// compile returns the documents and the problems of an object.
func (r *reconciler) compile(ctx context.Context, s source, class class) (*documents.Set, []string, error) {
	found, err := r.read(ctx, s.Ingress)
	if err != nil {
		return nil, nil, err
	}
	found.traefik, found.sharing = r.traefikObjects(ctx, s.key(), &err), r.sharingWith(s)
	found.servesNginx = r.servesNginx(s)
	found.closed = r.currentSettings().closed
	c := newCompiler(s.Ingress, class, found)
	c.compileSource(s)
	if tooLarge := c.set.AddRoute(c.route); tooLarge != nil {
		c.rejectf("%s", tooLarge)
		if c.closeIfRejected(); c.set.AddRoute(c.route) != nil {
			c.route.Rules, c.route.Attachments, c.problems = nil, nil, []string{"it is not served: " + tooLarge.Error()}
			err = errors.Join(err, c.set.AddRoute(c.route))
		}
	}
	report := c.report()
	report.Unresolved = c.unresolved
	c.set.AddReport(report)
	return c.set, c.problems, err
}

func newSet() *documents.Set { return &documents.Set{Source: names.Ingress} }

// publish replaces the documents of an object.
func (r *reconciler) publish(ctx context.Context, object string, set *documents.Set) error {
	return documents.Publish(ctx, r.client.CoreV1().Secrets(routing.Namespace), r.publishedFor(object), set)
}

// publishedFor returns the published Secrets of an object.
func (r *reconciler) publishedFor(object string) []*corev1.Secret {
	found, _ := r.published.ByIndex(byObject, object) // fails only for unknown indexes
	return kubewatch.Typed[*corev1.Secret](found)
}

// classOf returns the class of an object, and whether the gateway serves it.
func (r *reconciler) classOf(s source) (class, bool) {
	classes, _ := r.classes.List(labels.Everything()) // a cache returns no errors
	return s.class(classes)
}

// unserved returns the documents and the problems of an object whose class the gateway does not serve.
func (r *reconciler) unserved(s source) (*documents.Set, []string) {
	classes, _ := r.classes.List(labels.Everything()) // a cache returns no errors
	c := newCompiler(s.Ingress, class{}, objects{})
	if why := whyUnserved(s, classes); why != "" {
		c.failf("%s", why)
	}
	// Unlike an Ingress, an IngressRoute has no status from which kelp doctor can learn that.
	if s.route != nil && classObject(s.className(classes), classes) == nil && !hasForeign(traefikController, classes) {
		if c.route.Kind, c.group = traefik.IngressRouteKind, s.route.Group; c.set.AddRoute(c.route) == nil {
			report := c.report()
			for _, problem := range c.problems {
				class := routing.Reference{Kind: "IngressClass", Name: s.className(classes), Problem: problem}
				report.Unresolved = append(report.Unresolved, class)
			}
			c.set.AddReport(report)
		}
	}
	return c.set, c.problems
}

// referring returns the sources that refer to an object, oldest first.
func (r *reconciler) referring(object string) (list []source) {
	for _, store := range r.sources {
		found, _ := store.ByIndex(byReference, object) // fails only for unknown indexes
		for _, o := range found {
			list = append(list, sourceOf(o))
		}
	}
	slices.SortFunc(list, func(a, b source) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	return list
}

// read returns the objects that an Ingress refers to. Those that do not exist are missing.
func (r *reconciler) read(ctx context.Context, in *networkingv1.Ingress) (objects, error) {
	found := newObjects(r.domain)
	if tooLarge(in) {
		return found, nil
	}
	for _, object := range references(in) {
		var err error
		switch kind, namespace, name := parse(object); kind {
		case serviceKind:
			err = get(found.services, name, func() (*corev1.Service, error) { return r.services.Services(namespace).Get(name) })
		case secretKind:
			err = get(found.secrets, name, func() (*corev1.Secret, error) {
				return r.client.CoreV1().Secrets(namespace).Get(ctx, name, metav1.GetOptions{})
			})
		case configMapKind:
			err = get(found.configMaps, name, func() (*corev1.ConfigMap, error) {
				return r.client.CoreV1().ConfigMaps(namespace).Get(ctx, name, metav1.GetOptions{})
			})
		}
		if err != nil {
			return found, fmt.Errorf("get %s: %w", object, err)
		}
	}
	return found, nil
}

// get stores an object, unless it does not exist.
func get[T any](in map[string]*T, name string, read func() (*T, error)) error {
	o, err := read()
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err == nil {
		in[name] = o
	}
	return err
}

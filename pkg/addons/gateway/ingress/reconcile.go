package ingress

import (
	"context"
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

	"github.com/kelp-project/kelp/pkg/addons/gateway/documents"
	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
	"github.com/kelp-project/kelp/pkg/supervisor/names"
)

// reconciler publishes the documents of the objects in its queue: of Ingresses, of the Secrets with
// their certificates, and of the listeners.
type reconciler struct {
	client    kubernetes.Interface
	domain    string
	queue     workqueue.TypedRateLimitingInterface[string]
	ingresses cache.Indexer
	published cache.Indexer
	services  corelisters.ServiceLister
	classes   networkinglisters.IngressClassLister

	mu       sync.Mutex
	problems map[string]*problem // by key of the Ingress
}

// next processes an object of the queue. It returns false when the queue is shut down.
func (r *reconciler) next(ctx context.Context) bool {
	object, stopped := r.queue.Get()
	if stopped {
		return false
	}
	defer r.queue.Done(object)
	err := r.reconcile(ctx, object)
	switch {
	case err == nil:
		r.queue.Forget(object)
		return true
	case ctx.Err() == nil && !documents.NotDeployed(err):
		log.G(ctx).WithError(err).WithField("name", object).Warn("failed to update gateway configuration, retrying")
	}
	r.queue.AddRateLimited(object)
	return true
}

func (r *reconciler) reconcile(ctx context.Context, object string) error {
	switch kind, namespace, name := parse(object); {
	case kind == ingressKind && namespace == "":
		return r.publishListener(ctx, name)
	case kind == ingressKind:
		return r.reconcileIngress(ctx, object)
	case kind == secretKind:
		return r.publishCertificate(ctx, namespace, name)
	}
	return nil
}

// reconcileIngress publishes the route of an Ingress, and updates its status and events.
func (r *reconciler) reconcileIngress(ctx context.Context, object string) error {
	_, namespace, name := parse(object)
	cached, exists, err := r.ingresses.GetByKey(namespace + "/" + name)
	if err != nil {
		return fmt.Errorf("get ingress %s/%s: %w", namespace, name, err)
	}
	if !exists {
		r.forget(object)
		return r.publish(ctx, object, newSet())
	}
	in := cached.(*networkingv1.Ingress)
	served, err := r.serves(in)
	if err != nil {
		return err
	}
	set := newSet()
	switch {
	case served && tooLarge(in):
		r.report(ctx, in, []string{"it is not served, because it has too many hosts and paths: divide it"})
	case served:
		found, err := r.read(ctx, in)
		if err != nil {
			return err
		}
		route, problems := newCompiler(in, found).compile()
		if err := set.AddRoute(route); err != nil {
			problems = append(problems, "it is not served: "+err.Error())
		}
		r.report(ctx, in, problems)
	}
	if err := r.publish(ctx, object, set); err != nil {
		return err
	}
	return r.writeStatus(ctx, in, served)
}

func newSet() *documents.Set { return &documents.Set{Source: names.Ingress} }

// publish replaces the documents of an object.
func (r *reconciler) publish(ctx context.Context, object string, set *documents.Set) error {
	return documents.Publish(ctx, r.client.CoreV1().Secrets(routing.Namespace), r.publishedFor(object), set)
}

// publishedFor returns the published Secrets of an object.
func (r *reconciler) publishedFor(object string) []*corev1.Secret {
	found, _ := r.published.ByIndex(byObject, object) // fails only for unknown indexes
	secrets := make([]*corev1.Secret, len(found))
	for i, o := range found {
		secrets[i] = o.(*corev1.Secret)
	}
	return secrets
}

func (r *reconciler) serves(in *networkingv1.Ingress) (bool, error) {
	classes, err := r.classes.List(labels.Everything())
	if err != nil {
		return false, fmt.Errorf("list ingress classes: %w", err)
	}
	return in.DeletionTimestamp == nil && serves(in, classes), nil
}

// referring returns the Ingresses that refer to an object, oldest first.
func (r *reconciler) referring(object string) []*networkingv1.Ingress {
	found, _ := r.ingresses.ByIndex(byReference, object) // fails only for unknown indexes
	list := make([]*networkingv1.Ingress, len(found))
	for i, o := range found {
		list[i] = o.(*networkingv1.Ingress)
	}
	slices.SortFunc(list, func(a, b *networkingv1.Ingress) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	return list
}

// read returns the objects that an Ingress refers to. Those that do not exist are missing.
func (r *reconciler) read(ctx context.Context, in *networkingv1.Ingress) (objects, error) {
	found := objects{domain: r.domain, services: map[string]*corev1.Service{}, secrets: map[string]*corev1.Secret{}, configMaps: map[string]*corev1.ConfigMap{}}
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

package ingress

import (
	"context"
	"fmt"
	"sync"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kelp-project/kelp/pkg/gateway/traefik"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/multimap"
)

// uses records what an Ingress or IngressRoute depends on without naming it, such as the Middlewares of a
// chain and their Secrets. Only the last compilation knows these.
type uses struct {
	mu    sync.Mutex
	users multimap.Map[string, string] // by the key of the used object
	used  map[string][]string          // by the key of the user
}

// note must be called before the object is read, so that no change of it is missed.
func (u *uses) note(user, object string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.users == nil {
		u.users, u.used = multimap.Map[string, string]{}, map[string][]string{}
	}
	u.users.Set(object, user, true)
	u.used[user] = append(u.used[user], object)
}

func (u *uses) forget(user string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, object := range u.used[user] {
		u.users.Set(object, user, false)
	}
	delete(u.used, user)
}

// each calls a function for the users of an object.
func (u *uses) each(object string, f func(user string)) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for user := range u.users[object] {
		f(user)
	}
}

// sharingWith returns the function with which the compilation of s finds the settings of its host names.
func (r *reconciler) sharingWith(s source) func(string) []*networkingv1.Ingress {
	return func(setting string) []*networkingv1.Ingress {
		r.uses.note(s.key(), setting)
		found, _ := r.sources[ingressKind].ByIndex(byShared, setting) // fails only for unknown indexes
		if len(found) == 0 {
			return nil
		}
		classes, _ := r.classes.List(labels.Everything()) // a cache returns no errors
		return siblings(s, kubewatch.Typed[*networkingv1.Ingress](found), classes)
	}
}

// traefikObjects returns the functions with which a compilation reads Middlewares and their Secrets.
// They store errors of the API server in failed.
func (r *reconciler) traefikObjects(ctx context.Context, user string, failed *error) traefik.Objects {
	secrets := map[string]*corev1.Secret{}
	return traefik.Objects{
		Permits: r.permits(ctx, user, failed),
		Middlewares: func(id string) []*traefik.Middleware {
			r.uses.note(user, key(traefik.MiddlewareKind, id))
			return r.middlewares.WithID(id)
		},
		Service: func(namespace, name string) *corev1.Service {
			r.uses.note(user, key(serviceKind, namespace, name))
			s, _ := r.services.Services(namespace).Get(name) // a cache fails only if it does not exist
			return s
		},
		Secret: func(namespace, name string) *corev1.Secret {
			object := key(secretKind, namespace, name)
			if s, read := secrets[object]; read || !validName(name) {
				return s
			}
			r.uses.note(user, object)
			s, err := r.client.CoreV1().Secrets(namespace).Get(ctx, name, metav1.GetOptions{})
			if err != nil {
				if s = nil; !apierrors.IsNotFound(err) {
					*failed = fmt.Errorf("get %s: %w", object, err)
				}
			}
			secrets[object] = s
			return s
		},
	}
}

package ingress

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"

	"github.com/kelp-project/kelp/pkg/gateway/documents"
)

// withCaches returns a reconciler, and a function that changes its caches like an informer.
func withCaches(t *testing.T) (*reconciler, func(o any, exists bool)) {
	ingresses := cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{byReference: func(o any) ([]string, error) { return references(sourceOf(o).Ingress), nil }})
	r := &reconciler{
		queue: workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[string]()), sources: map[string]store{ingressKind: ingresses},
		published: cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{byObject: func(o any) ([]string, error) { return []string{objectOf(o)}, nil }}),
	}
	t.Cleanup(r.queue.ShutDown)
	return r, func(o any, exists bool) {
		store, changed := ingresses, r.sourceChanged
		if _, isSecret := o.(*corev1.Secret); isSecret {
			store, changed = r.published, r.publishedChanged
		}
		switch before, existed, _ := store.Get(o); {
		case exists && store.Update(o) == nil:
			changed(before, o)
		case existed && store.Delete(o) == nil:
			changed(before, nil)
		}
	}
}

func ingressWithSecret(name, secret int, created int64) *networkingv1.Ingress {
	return &networkingv1.Ingress{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprint("site-", name), UID: types.UID(fmt.Sprint(created, "-", secret)), CreationTimestamp: metav1.Unix(created, 0)},
		Spec:       networkingv1.IngressSpec{TLS: []networkingv1.IngressTLS{{SecretName: fmt.Sprint("tls-", secret)}}},
	}
}

func publishedCertificate(secret int) *corev1.Secret {
	object := key(secretKind, "shop", fmt.Sprint("tls-", secret))
	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("certificate-", secret), Annotations: map[string]string{documents.ObjectAnnotation: object}}}
}

func TestCertificatesOfTheListenerFollowChanges(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 0))
	r, change := withCaches(t)
	longest := 0
	for step := range 500 {
		if exists := random.IntN(4) > 0; random.IntN(3) == 0 {
			change(publishedCertificate(random.IntN(4)), exists)
		} else {
			change(ingressWithSecret(random.IntN(5), random.IntN(4), random.Int64N(100)), exists)
		}
		got, want := r.certificates(), (&reconciler{sources: r.sources, published: r.published}).certificates()
		if longest = max(longest, len(got)); !slices.Equal(got, want) {
			t.Fatalf("step %d: the listener has %v, and after a restart %v", step, got, want)
		}
	}
	if longest < 3 {
		t.Errorf("the listener has had at most %d certificates", longest)
	}
}

// This test is not parallel, because it counts allocations.
func TestOtherCertificatesOfTheListenerAreNotComputedAgain(t *testing.T) {
	r, change := withCaches(t)
	for i := range 500 {
		change(publishedCertificate(i), true)
		change(ingressWithSecret(i, i, int64(i)), true)
	}
	if n := testing.AllocsPerRun(3, func() {
		change(publishedCertificate(7), true)
		r.certificates()
	}); n > 250 {
		t.Errorf("one changed certificate of 500 needs %.0f allocations", n)
	}
}

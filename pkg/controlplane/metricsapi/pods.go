package metricsapi

import (
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
)

// runningPods lists the metadata of the running pods of a namespace, or of all if it is empty.
type runningPods struct {
	pods      corelisters.PodLister
	namespace string
}

var _ cache.GenericLister = runningPods{}

// ByNamespace returns the lister of another namespace.
func (r runningPods) ByNamespace(namespace string) cache.GenericNamespaceLister {
	return runningPods{r.pods, namespace}
}

// List returns the running pods with matching labels.
func (r runningPods) List(selector labels.Selector) ([]runtime.Object, error) {
	pods, err := r.pods.Pods(r.namespace).List(selector)
	if err != nil {
		return nil, err
	}
	var found []runtime.Object
	for _, p := range pods {
		if p.Status.Phase == corev1.PodRunning {
			found = append(found, &metav1.PartialObjectMetadata{ObjectMeta: p.ObjectMeta})
		}
	}
	return found, nil
}

// Get returns a pod. The error is NotFound if it does not run.
func (r runningPods) Get(name string) (runtime.Object, error) {
	p, err := r.pods.Pods(r.namespace).Get(name)
	if err != nil {
		return nil, err
	}
	if p.Status.Phase != corev1.PodRunning {
		return nil, apierrors.NewNotFound(corev1.Resource("pods"), name)
	}
	return &metav1.PartialObjectMetadata{ObjectMeta: p.ObjectMeta}, nil
}

package scheduling

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
)

// kind has the two ways to get all objects of one kind.
type kind struct {
	list     func(context.Context) (runtime.Object, error)
	informer func() cache.SharedIndexInformer
}

func kindOf[L runtime.Object](list func(context.Context, metav1.ListOptions) (L, error), informer func() cache.SharedIndexInformer) kind {
	return kind{informer: informer, list: func(ctx context.Context) (runtime.Object, error) { return list(ctx, metav1.ListOptions{}) }}
}

func kinds(c kubernetes.Interface, f informers.SharedInformerFactory) []kind {
	return []kind{
		kindOf(c.CoreV1().Nodes().List, f.Core().V1().Nodes().Informer),
		kindOf(c.CoreV1().Namespaces().List, f.Core().V1().Namespaces().Informer),
		kindOf(c.CoreV1().Pods("").List, f.Core().V1().Pods().Informer),
		kindOf(c.CoreV1().PersistentVolumeClaims("").List, f.Core().V1().PersistentVolumeClaims().Informer),
		kindOf(c.CoreV1().PersistentVolumes().List, f.Core().V1().PersistentVolumes().Informer),
		kindOf(c.CoreV1().ReplicationControllers("").List, f.Core().V1().ReplicationControllers().Informer),
		kindOf(c.AppsV1().Deployments("").List, f.Apps().V1().Deployments().Informer),
		kindOf(c.AppsV1().ReplicaSets("").List, f.Apps().V1().ReplicaSets().Informer),
		kindOf(c.AppsV1().StatefulSets("").List, f.Apps().V1().StatefulSets().Informer),
		kindOf(c.AppsV1().DaemonSets("").List, f.Apps().V1().DaemonSets().Informer),
		kindOf(c.SchedulingV1().PriorityClasses().List, f.Scheduling().V1().PriorityClasses().Informer),
		kindOf(c.BatchV1().Jobs("").List, f.Batch().V1().Jobs().Informer),
		kindOf(c.BatchV1().CronJobs("").List, f.Batch().V1().CronJobs().Informer),
	}
}

// Read lists the objects once.
func Read(ctx context.Context, client kubernetes.Interface) (*Cluster, error) {
	c := newCluster()
	for _, k := range kinds(client, informers.NewSharedInformerFactory(client, 0)) {
		list, err := k.list(ctx)
		if err != nil {
			return nil, fmt.Errorf("list nodes and workloads: %w", err)
		}
		objects, err := meta.ExtractList(list)
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			c.add(o)
		}
	}
	return c, nil
}

// Cache follows the objects from its first Read until Stop, so that later reads send no request. It is
// not safe for concurrent use.
type Cache struct {
	Client kubernetes.Interface

	watches kubewatch.Group
	stores  []cache.Store
}

// Read returns the current objects. The context of the first call must last until Stop.
func (s *Cache) Read(ctx context.Context) (*Cluster, error) {
	if s.stores == nil && !s.start(ctx) {
		s.Stop()
		return nil, ctx.Err()
	}
	c := newCluster()
	for _, store := range s.stores {
		for _, o := range store.List() {
			c.add(o)
		}
	}
	return c, nil
}

func (s *Cache) start(ctx context.Context) bool {
	factory := informers.NewSharedInformerFactoryWithOptions(s.Client, 0, informers.WithTransform(trim))
	for _, k := range kinds(s.Client, factory) {
		kubewatch.Notify(&s.watches, k.informer(), func() {}) // Start waits only for informers with a function
		s.stores = append(s.stores, k.informer().GetStore())
	}
	return s.watches.Start(ctx, factory)
}

// Stop ends the watches, and frees their memory. The next Read starts them again.
func (s *Cache) Stop() {
	s.watches.Stop()
	*s = Cache{Client: s.Client}
}

// trim drops the large parts of an object that no filter reads.
func trim(object any) (any, error) {
	switch o := object.(type) {
	case *corev1.Node:
		o.Status.Images = nil
	case *corev1.Pod:
		o.Annotations = nil
		for i := range o.Spec.Containers {
			o.Spec.Containers[i].Env = nil
		}
	}
	if w := workloadOf(object); w != nil {
		w.SetAnnotations(nil)
		if !w.hasClaims() {
			*w.template = corev1.PodTemplateSpec{}
		}
	}
	return kubeclient.WithoutManagedFields(object)
}

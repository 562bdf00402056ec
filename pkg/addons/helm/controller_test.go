package helm

import (
	"context"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/util/workqueue"

	"github.com/kelp-project/kelp/pkg/apis"
)

var web = types.NamespacedName{Namespace: "shop", Name: "web"}

// fastWorker is a queue whose worker starts before Add returns.
type fastWorker struct {
	workqueue.TypedRateLimitingInterface[types.NamespacedName]
	start func(types.NamespacedName)
}

func (q fastWorker) Add(key types.NamespacedName) { q.start(key) }

func (fastWorker) Forget(types.NamespacedName) {}

func TestChangesCancelOnlyTheOldOperation(t *testing.T) {
	t.Parallel()
	c := New(Options{})
	c.running = &operations{cancel: map[types.NamespacedName]context.CancelFunc{}}
	last, end := c.running.start(t.Context(), web)
	defer end()
	var next context.Context
	c.queue = fastWorker{start: func(key types.NamespacedName) { next, _ = c.running.start(t.Context(), key) }}
	c.replaced(web)
	if last.Err() == nil || next.Err() != nil {
		t.Errorf("the old operation: %v, the new one: %v", last.Err(), next.Err())
	}
}

func TestUnmanagedChartsCanBeDeleted(t *testing.T) {
	t.Parallel()
	o := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": apis.Helm.String(), "kind": "HelmChart", "metadata": map[string]any{
			"namespace": web.Namespace, "name": web.Name, "annotations": map[string]any{unmanaged: "true"},
			"finalizers": []any{finalizer, "example.test/other"}, "deletionTimestamp": "2026-01-02T03:04:05Z",
		},
	}}
	c := New(Options{})
	c.connection = &connection{dynamic: fake.NewSimpleDynamicClient(runtime.NewScheme(), o)}
	if _, err := c.reconcile(t.Context(), web); err != nil {
		t.Fatal(err)
	}
	now, err := c.dynamic.Resource(apis.HelmCharts).Namespace(web.Namespace).Get(t.Context(), web.Name, metav1.GetOptions{})
	if err != nil || len(now.GetFinalizers()) != 1 || now.GetFinalizers()[0] != "example.test/other" {
		t.Errorf("the finalizers are %v, %v", now.GetFinalizers(), err)
	}
}

// After a broken watch, an informer reports an object that was deleted and created again as changed.
func TestRecreatedChartIsProcessedWithTheSameGeneration(t *testing.T) {
	t.Parallel()
	chart := func(uid types.UID) metav1.Object {
		return &metav1.ObjectMeta{Namespace: web.Namespace, Name: web.Name, UID: uid, Generation: 1}
	}
	for uid, want := range map[types.UID]bool{"old": false, "new": true} {
		c, queued := New(Options{}), false
		c.running = &operations{}
		c.queue = fastWorker{start: func(key types.NamespacedName) { queued = key == web }}
		if c.objectChanged(chart("old"), chart(uid)); queued != want {
			t.Errorf("with the UID %s, the chart is processed: %t, want %t", uid, queued, want)
		}
	}
}

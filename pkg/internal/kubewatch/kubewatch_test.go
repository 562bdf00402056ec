package kubewatch

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes/fake"
	metadatafake "k8s.io/client-go/metadata/fake"
	"k8s.io/client-go/metadata/metadatainformer"
	clienttesting "k8s.io/client-go/testing"
)

func node(name, version string) *corev1.Node {
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, ResourceVersion: version}}
}

func TestEachChangeHasItsObjects(t *testing.T) {
	t.Parallel()
	client, events := fake.NewClientset(), watch.NewRaceFreeFake()
	listed := []corev1.Node{*node("a", "1")}
	client.PrependReactor("list", "nodes", func(clienttesting.Action) (bool, runtime.Object, error) {
		list := &corev1.NodeList{Items: listed}
		listed = nil // it is deleted while the watch is interrupted
		return true, list, nil
	})
	client.PrependWatchReactor("nodes", clienttesting.DefaultWatchReactor(events, nil))
	describe := func(n *corev1.Node) string {
		if n == nil {
			return "none"
		}
		return n.Name + n.ResourceVersion
	}
	factory, changes := informers.NewSharedInformerFactory(client, 0), make(chan string, 10)
	informer := factory.Core().V1().Nodes().Informer()
	var g Group
	defer g.Stop()
	OnChange(&g, informer, func(before, after *corev1.Node) { changes <- describe(before) + " " + describe(after) })
	if !g.Start(t.Context(), factory) || len(changes) != 1 {
		t.Fatal("Start returned before the function was called for the existing Node")
	}
	events.Modify(node("a", "2"))
	events.Add(node("b", "3"))
	events.Delete(node("b", "4"))
	expect := func(list ...string) {
		t.Helper()
		for _, want := range list {
			if got := <-changes; got != want {
				t.Fatalf("got change %q, want %q", got, want)
			}
		}
	}
	expect("none a1", "a1 a2", "none b3", "b4 none")
	events.Error(&metav1.Status{Reason: metav1.StatusReasonExpired})
	expect("a2 none")
	if g.Stop(); !informer.IsStopped() {
		t.Error("the informer runs after Stop")
	}
}

func TestStartReturnsFalseIfItsContextEndsFirst(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	client := fake.NewClientset()
	client.PrependReactor("list", "nodes", func(clienttesting.Action) (bool, runtime.Object, error) {
		cancel()
		return true, nil, errors.New("refused")
	})
	factory := informers.NewSharedInformerFactory(client, 0)
	var g Group
	defer g.Stop()
	Notify(&g, factory.Core().V1().Nodes().Informer(), func() {})
	if g.Start(ctx, factory) {
		t.Error("Start returned true without a list")
	}
}

func TestGroupWatchesMetadata(t *testing.T) {
	t.Parallel()
	scheme := metadatafake.NewTestScheme()
	if err := metav1.AddMetaToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	object := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}, ObjectMeta: metav1.ObjectMeta{Name: "a"}}
	factory := metadatainformer.NewSharedInformerFactory(metadatafake.NewSimpleMetadataClient(scheme, object), 0)
	var g Group
	defer g.Stop()
	name := ""
	OnChange(&g, factory.ForResource(corev1.SchemeGroupVersion.WithResource("nodes")).Informer(), func(_, after *metav1.PartialObjectMetadata) { name = after.Name })
	if !g.Start(t.Context(), Metadata(factory)) || name != "a" {
		t.Errorf("listed %q, want a", name)
	}
}

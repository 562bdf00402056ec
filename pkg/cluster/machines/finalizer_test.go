package machines

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/kubetest"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
)

// The leader checks the servers' Nodes every three seconds. That must not cost a request for all
// Nodes of the cluster.
func TestChecksOfServerNodesSendNoRequests(t *testing.T) {
	t.Parallel()
	client := fake.NewClientset()
	for i := range 100 {
		if err := client.Tracker().Add(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("agent-%d", i)}}); err != nil {
			t.Fatal(err)
		}
	}
	deleted := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "two", Finalizers: []string{memberFinalizer}, DeletionTimestamp: &metav1.Time{Time: time.Now()}}}
	for _, n := range []*corev1.Node{{ObjectMeta: metav1.ObjectMeta{Name: "one"}}, deleted} {
		if err := client.Tracker().Add(n); err != nil {
			t.Fatal(err)
		}
	}
	connect := func() (kubernetes.Interface, error) { return client, nil }
	s := NewServerNodes(nodecache.New(connect), connect, nil, registry.NewCache(nil))
	if err := s.Run(t.Context(), func(ctx context.Context) error {
		kubetest.AwaitRequest(t, client, "watch", "nodes")
		client.ClearActions()
		for range 10 {
			if found, err := s.Deleted(ctx); err != nil || len(found) != 1 || !found["two"] {
				t.Errorf("the deleted nodes are %v, %v", found, err)
			}
			if evicted, err := s.Evicted(ctx, "one"); evicted || err != nil {
				t.Errorf("evicted: %v, %v", evicted, err)
			}
		}
		if n := len(client.Actions()); n > 0 {
			t.Errorf("%d requests: %v", n, client.Actions())
		}
		for name, want := range map[string]bool{"one": false, "two": true, "three": false} {
			if got, err := s.StillDeleted(ctx, name); got != want || err != nil {
				t.Errorf("%s is deleted: %v, %v", name, got, err)
			}
		}
		client.ClearActions()
		for _, name := range []string{"one", "two", "three"} { // the second one has the finalizer, the third one no Node
			if err := s.Hold(ctx, name); err != nil {
				t.Error(err)
			}
		}
		if n := len(client.Actions()); n != 1 {
			t.Errorf("%d requests to add a finalizer, want 1: %v", n, client.Actions())
		}
		return s.Release(ctx, "two")
	}); err != nil {
		t.Fatal(err)
	}
}

func TestNodesOfFormerEtcdMembersAreReleased(t *testing.T) {
	t.Parallel()
	client := fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "two", Finalizers: []string{memberFinalizer, "example.test/other"}}})
	connect := func() (kubernetes.Interface, error) { return client, nil }
	if err := NewServerNodes(nodecache.New(connect), connect, nil, nil).ReleaseAll(t.Context()); err != nil {
		t.Fatal(err)
	}
	n, err := client.CoreV1().Nodes().Get(t.Context(), "two", metav1.GetOptions{})
	if err != nil || !slices.Equal(n.Finalizers, []string{"example.test/other"}) {
		t.Errorf("the node is %v, %v", n, err)
	}
}

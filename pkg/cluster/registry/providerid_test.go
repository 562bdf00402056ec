package registry_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func TestProviderIDHasOneOwner(t *testing.T) {
	t.Parallel()
	s, ctx := store(t), t.Context()
	owners := func() (names []string) {
		all, err := registry.List(ctx, s)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range all {
			if m.Assigned.ProviderID != "" {
				names = append(names, m.Name)
			}
		}
		return names
	}
	var racing sync.WaitGroup
	for i := range 4 {
		if err := registry.Register(ctx, s, agent(fmt.Sprint("m", i), fmt.Sprint("192.0.2.1", i)), start); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 3 {
		racing.Go(func() { _ = registry.SetProviderID(ctx, s, fmt.Sprint("m", i), "cloud://1", start) })
	}
	racing.Wait()
	if len(owners()) == 0 { // all have given way, and retry
		if err := registry.SetProviderID(ctx, s, "m0", "cloud://1", start); err != nil {
			t.Fatal(err)
		}
	}
	first := owners()
	if len(first) != 1 {
		t.Fatalf("the owners are %v", first)
	}
	if err := registry.MarkLeaving(ctx, s, first[0], start); err != nil {
		t.Fatal(err)
	}
	var rejected *registry.RejectedError
	if err := registry.SetProviderID(ctx, s, "m3", "cloud://1", start); !errors.As(err, &rejected) || !rejected.Temporary {
		t.Errorf("just after the Node was deleted: %v", err)
	}
	if err := registry.SetProviderID(ctx, s, "m3", "cloud://1", start.Add(time.Minute)); err != nil || fmt.Sprint(owners()) != "[m3]" {
		t.Errorf("a minute later: %v, the owners are %v", err, owners())
	}
}

// The kubelet sets the provider ID only when it creates its Node.
func TestExistingNodeGetsTheProviderID(t *testing.T) {
	t.Parallel()
	s := store(t)
	c := newController(t, s)
	ctx, stop := context.WithCancel(t.Context())
	if err := errors.Join(registry.Register(ctx, s, agent("one", "192.0.2.11"), start), registry.SetProviderID(ctx, s, "one", "cloud://1", start)); err != nil {
		t.Fatal(err)
	}
	api := fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "one"}, Spec: corev1.NodeSpec{PodCIDRs: []string{"10.42.1.0/24"}}})
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(ctx) })
	running.Go(func() {
		_ = c.FollowNodes(ctx, api, nodecache.New(func() (kubernetes.Interface, error) { return api, nil }))
	})
	defer running.Wait()
	defer stop()
	await(t, c.Machines, "one", func(m registry.Machine) bool {
		return len(m.Assigned.PodCIDRs) == 1 && m.Assigned.ProviderID == "cloud://1"
	})
	if err := poll.Until(ctx, 20*time.Second, func(ctx context.Context) error {
		n, err := api.CoreV1().Nodes().Get(ctx, "one", metav1.GetOptions{})
		if err == nil && (n.Spec.ProviderID != "cloud://1" || len(n.Spec.PodCIDRs) != 1) {
			err = fmt.Errorf("the Node has %+v", n.Spec)
		}
		return err
	}); err != nil {
		t.Error(err)
	}
}

// A server that was restored on another instance keeps running, and can register its Node with the new ID.
func TestServerCanChangeItsProviderID(t *testing.T) {
	t.Parallel()
	s := store(t)
	if err := errors.Join(registry.Register(t.Context(), s, agent("one", "192.0.2.11"), start), registry.SetProviderID(t.Context(), s, "one", "taken", start)); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"first", "second", "taken"} {
		c := newController(t, s, "provider-id="+id)
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- c.Run(ctx) }()
		await(t, c.Machines, "hub", func(m registry.Machine) bool { return m.Assigned.ProviderID == "first" })
		for _, name := range []string{"hub", "one"} {
			if err := c.Machines.Check(ctx, name, registry.Claims{ProviderID: id}); (err == nil) != ((name == "one") == (id == "taken")) {
				t.Errorf("%s claims %q: %v", name, id, err)
			}
		}
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

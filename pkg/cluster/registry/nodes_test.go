package registry_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/kubetest"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
)

// newController returns the controller of a server called hub, with its certificates.
func newController(t *testing.T, s *state.Store, kubeletArguments ...string) *registry.Controller {
	t.Helper()
	cfg := config.Default()
	cfg.Args.Kubelet = kubeletArguments
	cfg.DataDir = t.TempDir()
	cfg.Kubeconfig.Path = filepath.Join(cfg.DataDir, "kubeconfig.yaml")
	cfg, err := cfg.Complete(config.Host{Name: "hub", IPv4: netip.MustParseAddr("192.0.2.1")})
	if err != nil {
		t.Fatal(err)
	}
	if err := pki.New(cfg).Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	return registry.NewController(cfg, s)
}

// await waits until the cache has a record of a machine that is as wanted.
func await(t *testing.T, c *registry.Cache, name string, wanted func(registry.Machine) bool) {
	t.Helper()
	if err := poll.Until(t.Context(), 20*time.Second, func(context.Context) error {
		if m, _ := c.ByName(name); !wanted(m) {
			return fmt.Errorf("the record is %+v", m)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

func TestEvictedServerStops(t *testing.T) {
	t.Parallel()
	s := store(t)
	c := newController(t, s)
	done := make(chan error, 1)
	go func() { done <- c.Run(t.Context()) }()
	await(t, c.Machines, "hub", func(m registry.Machine) bool { return m.State == registry.Joined })
	if err := registry.Evict(t.Context(), s, "hub", time.Now()); err != nil {
		t.Fatal(err)
	}
	for _, err := range []error{<-done, c.Run(t.Context())} {
		if err == nil || !strings.Contains(err.Error(), "was evicted") {
			t.Errorf("got %v", err)
		}
	}
}

// Controllers write into a Node. Then it is deleted and registered again, and its machine is
// evicted.
func TestRegistryFollowsNodes(t *testing.T) {
	t.Parallel()
	s := store(t)
	c := newController(t, s)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	if err := registry.Register(ctx, s, agent("one", "192.0.2.11"), time.Now()); err != nil {
		t.Fatal(err)
	}
	if err := registry.Update(ctx, s, "one", func(m *registry.Machine) error { m.Configured.Node = "1"; return nil }); err != nil {
		t.Fatal(err)
	}
	node := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: "one", UID: "1"}, Spec: corev1.NodeSpec{PodCIDRs: []string{"10.42.1.0/24"}, ProviderID: "cloud://one"},
		Status: corev1.NodeStatus{
			Addresses:       []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "192.0.2.11"}, {Type: corev1.NodeExternalIP, Address: "203.0.113.7"}},
			DaemonEndpoints: corev1.NodeDaemonEndpoints{KubeletEndpoint: corev1.DaemonEndpoint{Port: 10250}},
		},
	}
	api := fake.NewClientset(node)
	nodes := nodecache.New(func() (kubernetes.Interface, error) { return api, nil })
	var running sync.WaitGroup
	for _, run := range []func() error{
		func() error { return c.Run(ctx) },
		func() error { return c.FollowNodes(ctx, api, nodes) },
	} {
		running.Go(func() {
			if err := run(); err != nil {
				t.Error(err)
			}
		})
	}
	defer running.Wait()
	defer stop()

	await(t, c.Machines, "one", func(m registry.Machine) bool { return m.Assigned.ProviderID != "" && len(m.Assigned.Addresses) == 1 })
	for address, want := range map[string]string{"192.0.2.11": "one", "10.42.1.7": "one", "10.42.2.7": "", "192.0.2.1": "hub"} {
		if got := c.Machines.NodeOf(netip.MustParseAddr(address)); got != want {
			t.Errorf("%s belongs to %q, want %q", address, got, want)
		}
	}
	if got := c.KubeletAddresses("one"); len(got) != 1 || got[0].String() != "192.0.2.11:10250" {
		t.Errorf("the kubelet serves at %v", got)
	}
	own := registry.Claims{Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.11")}, PodCIDRs: []netip.Prefix{netip.MustParsePrefix("10.42.1.0/24")}, ProviderID: "cloud://one"}
	if err := c.Machines.Check(ctx, "one", own); err != nil {
		t.Errorf("valid claims were rejected: %v", err)
	}
	for name, claims := range map[string]registry.Claims{
		"a part of its pod CIDR":   {PodCIDRs: []netip.Prefix{netip.MustParsePrefix("10.42.1.0/25")}},
		"another server's address": {Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1")}},
		"another machine's ID":     {ProviderID: "cloud://two"},
	} {
		if err := c.Machines.Check(ctx, "one", claims); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}

	kubetest.AwaitRequest(t, api, "watch", "nodes")
	objects := api.CoreV1().Nodes()
	if err := objects.Delete(ctx, "one", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	await(t, c.Machines, "one", func(m registry.Machine) bool { return m.State == registry.Leaving && m.AcceptsKey("key of one") })
	if _, err := objects.Create(ctx, node, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	await(t, c.Machines, "one", func(m registry.Machine) bool { return m.State == registry.Joined })
	if err := registry.Evict(ctx, s, "one", time.Now()); err != nil {
		t.Fatal(err)
	}
	await(t, c.Machines, "one", func(m registry.Machine) bool { return m.State == registry.Evicted })
	node.Labels = map[string]string{"changed": ""}
	if _, err := objects.Update(ctx, node, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := poll.Until(ctx, 20*time.Second, func(ctx context.Context) error {
		if _, err := objects.Get(ctx, "one", metav1.GetOptions{}); err == nil {
			return errors.New("an evicted machine has a Node")
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
}

// A machine that is marked as leaving loses its addresses, so an outdated cache of Nodes is no reason.
func TestMachineWithNodeStaysWhileTheCacheIsOutdated(t *testing.T) {
	t.Parallel()
	s := store(t)
	c := newController(t, s)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	if err := registry.Register(ctx, s, agent("one", "192.0.2.11"), time.Now()); err != nil {
		t.Fatal(err)
	}
	if err := registry.Update(ctx, s, "one", func(m *registry.Machine) error { m.Configured.Node = "1"; return nil }); err != nil {
		t.Fatal(err)
	}
	api := fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "one"}})
	outdated := nodecache.New(func() (kubernetes.Interface, error) { return fake.NewClientset(), nil })
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(ctx) })
	running.Go(func() { _ = c.FollowNodes(ctx, api, outdated) })
	defer running.Wait()
	defer stop()
	if err := poll.Until(ctx, 20*time.Second, func(context.Context) error {
		if len(api.Actions()) == 0 {
			return errors.New("the Node was not read")
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
	if m, err := registry.Get(ctx, s, "one"); err != nil || m.State != registry.Joined {
		t.Errorf("the record is %+v, %v", m, err)
	}
}

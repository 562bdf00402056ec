package networkpolicy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/containerd/nri/pkg/adaptation"
	"github.com/containerd/nri/pkg/api"
	"github.com/containerd/nri/pkg/net/multiplex"
	validator "github.com/containerd/nri/plugins/default-validator"
	"github.com/containerd/ttrpc"
	"k8s.io/client-go/kubernetes/fake"
	networkinglisters "k8s.io/client-go/listers/networking/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// startNRI starts the NRI of containerd, with the configuration of package containerd.
func startNRI(t *testing.T, plugin string) (r *adaptation.Adaptation, socket string) {
	t.Helper()
	dir := t.TempDir()
	socket = filepath.Join(dir, "nri.sock")
	r, err := adaptation.New("containerd", "v2",
		func(ctx context.Context, synchronize adaptation.SyncCB) error {
			_, err := synchronize(ctx, nil, nil)
			return err
		},
		func(context.Context, []*adaptation.ContainerUpdate) ([]*adaptation.ContainerUpdate, error) {
			return nil, nil
		},
		adaptation.WithSocketPath(socket), adaptation.WithPluginPath(dir), adaptation.WithPluginConfigPath(dir),
		adaptation.WithDefaultValidator(&validator.DefaultValidatorConfig{Enable: true, RequiredPlugins: []string{plugin}}))
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Stop)
	return r, socket
}

// create returns why containerd does not create a container of a pod.
func create(ctx context.Context, r *adaptation.Adaptation, pod *api.PodSandbox) error {
	if err := r.RunPodSandbox(ctx, &api.RunPodSandboxRequest{Pod: pod}); err != nil {
		return fmt.Errorf("run pod sandbox: %w", err)
	}
	_, err := r.CreateContainer(ctx, &api.CreateContainerRequest{Pod: pod, Container: &api.Container{Id: "c", PodSandboxId: pod.GetId(), Linux: &api.LinuxContainer{}}})
	return err
}

func podIn(namespace string, ips ...string) *api.PodSandbox {
	return &api.PodSandbox{Id: namespace + strings.Join(ips, ""), Namespace: namespace, Name: "new", Ips: ips}
}

// awaitCreated waits until containerd creates a container of a pod.
func awaitCreated(t *testing.T, r *adaptation.Adaptation, pod *api.PodSandbox) {
	t.Helper()
	if err := poll.Until(t.Context(), 20*time.Second, func(ctx context.Context) error { return create(ctx, r, pod) }); err != nil {
		t.Fatal(err)
	}
}

func TestContainersStartOnlyWhilePoliciesAreEnforced(t *testing.T) {
	t.Parallel()
	const name = "kelp-policy"
	r, socket := startNRI(t, name)
	pod, onHost := podIn("shop", "10.42.0.10"), podIn("shop")
	for _, p := range []*api.PodSandbox{pod, onHost} {
		if err := create(t.Context(), r, p); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("before the plugin is connected: %v", err)
		}
	}
	e := New(testConfig(), Inputs{Socket: socket, Plugin: name})
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() { e.runPlugin(ctx) })
	awaitCreated(t, r, onHost)
	limited, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := create(limited, r, pod); err == nil {
		t.Error("a container is created before policies are known")
	}
	follow(t, e, fake.NewClientset())
	awaitCreated(t, r, pod)
	stop()
	wg.Wait()
	if err := create(t.Context(), r, pod); err == nil {
		t.Error("a container is created after the plugin has stopped")
	}
}

func TestContainersStartWhilePoliciesAreDisabled(t *testing.T) {
	t.Parallel()
	r, socket := startNRI(t, "kelp-policy")
	cfg := testConfig()
	cfg.Network.Backend = config.BackendNone // then they are disabled
	e := New(cfg, Inputs{Socket: socket, Plugin: "kelp-policy"})
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() { e.runPlugin(ctx) })
	awaitCreated(t, r, podIn("shop", "10.42.0.10"))
}

// While the plugin is not connected, containerd does not report removed pods. Their addresses must not
// stay in sets, because other pods get them.
func TestPodsRemovedWithoutConnectionAreForgotten(t *testing.T) {
	t.Parallel()
	e := New(testConfig(), Inputs{})
	known := cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{cache.NamespaceIndex: cache.MetaNamespaceIndexFunc})
	if err := known.Add(policyOf(t, denyAll)); err != nil {
		t.Fatal(err)
	}
	policies := networkinglisters.NewNetworkPolicyLister(known)
	e.policies.Set(policies)
	removed, running := podIn("shop", "10.42.0.10"), podIn("shop", "10.42.0.11")
	e.addPod(policies, removed)
	e.addPod(policies, running)
	if _, err := (&plugin{e}).Synchronize(t.Context(), []*api.PodSandbox{running}, nil); err != nil {
		t.Fatal(err)
	}
	s := e.newState()
	e.changes.apply(s)
	if len(s.waiting) != 1 || s.waiting[running.GetId()] == nil {
		t.Errorf("the pods are %v", s.waiting)
	}
}

// Without nft, pods start unless a policy of their namespace may select them.
func TestPodsWithPoliciesDoNotStartWithoutNft(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	e := New(testConfig(), Inputs{})
	e.connected.Store(true)
	follow(t, e, fake.NewClientset(policyOf(t, denyAll)))
	err := poll.Until(t.Context(), time.Minute, func(ctx context.Context) error {
		if err := e.Ready(ctx); err == nil || !strings.Contains(err.Error(), "not enforced: use nft") {
			return fmt.Errorf("Ready returns %v", err)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	limited, stop := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer stop()
	if err := New(testConfig(), Inputs{}).admit(limited, podIn("tools", "10.42.0.10")); !errors.Is(err, errNoPolicies) {
		t.Errorf("a pod before policies are known: %v", err)
	}
	for namespace, want := range map[string]error{"shop": errNoRules, "tools": nil} {
		// Others must not wait for a pod that cannot start: containerd handles one after the other.
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := e.admit(ctx, podIn(namespace, "10.42.0.10")); !errors.Is(err, want) || errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a pod in %s: %v, want %v without a timeout", namespace, err, want)
		}
	}
}

// slowRuntime closes the connection after it has registered a plugin, as containerd does if the
// plugin is too slow.
type slowRuntime struct {
	net.Conn
	registered atomic.Bool
	writes     atomic.Int32
}

func (r *slowRuntime) RegisterPlugin(context.Context, *api.RegisterPluginRequest) (*api.Empty, error) {
	r.registered.Store(true)
	return &api.Empty{}, nil
}

func (r *slowRuntime) UpdateContainers(context.Context, *api.UpdateContainersRequest) (*api.UpdateContainersResponse, error) {
	return nil, errors.New("not expected")
}

// Write closes the connection after the response to RegisterPlugin, which has a header and a payload.
func (r *slowRuntime) Write(b []byte) (int, error) {
	n, err := r.Conn.Write(b)
	if r.registered.Load() && r.writes.Add(1) == 2 {
		err = errors.Join(err, r.Close())
	}
	return n, err
}

func TestPluginNoticesAClosedConnectionBeforeItIsConfigured(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "nri.sock")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	server, err := ttrpc.NewServer()
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	defer serving.Wait()
	defer server.Close()
	serving.Go(func() {
		conn, err := listener.Accept()
		if err != nil {
			t.Error(err)
			return
		}
		runtime := &slowRuntime{Conn: conn}
		api.RegisterRuntimeService(server, runtime)
		requests, err := multiplex.Multiplex(runtime).Listen(multiplex.RuntimeServiceConn)
		if err != nil {
			t.Error(err)
			return
		}
		_ = server.Serve(t.Context(), requests) // until server.Close
	})
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if err := New(testConfig(), Inputs{Plugin: "kelp-policy", Socket: socket}).connect(ctx); err == nil || ctx.Err() != nil {
		t.Errorf("connect returned %v, %v", err, ctx.Err())
	}
}

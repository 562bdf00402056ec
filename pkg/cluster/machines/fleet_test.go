package machines

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const ephemeralToken = "ephemeral-abcdefghij"

var epoch = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// fleet is a registry with the ephemeral agent "spot", whose Node is unreachable, and a ready Node "hub".
// Spot joined an hour before epoch.
type fleet struct {
	*Ephemeral
	api      *fake.Clientset
	elapsed  atomic.Int64 // since epoch
	responds atomic.Bool
	moving   []string
}

func nodeWith(name string, ready corev1.ConditionStatus, taints ...corev1.Taint) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.NodeSpec{Taints: taints},
		Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}},
	}
}

func request(name, key string) registry.Request {
	return registry.Request{Name: name, Role: registry.Agent, Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.11")}, Key: key, Token: ephemeralToken}
}

func newFleet(t *testing.T) *fleet {
	t.Helper()
	datastore := kinetest.Start(t)
	documents := state.New(state.Options{Connect: func() (*clientv3.Client, error) { return datastore(), nil }, Server: "hub"})
	f := &fleet{api: fake.NewClientset(nodeWith("hub", corev1.ConditionTrue), nodeWith("spot", corev1.ConditionUnknown))}
	connect := func() (kubernetes.Interface, error) { return f.api, nil }
	f.Ephemeral = NewEphemeral(EphemeralOptions{
		Connect: connect, Nodes: nodecache.New(connect), Documents: documents, Machines: registry.NewCache(documents),
		Responds:     func(context.Context, registry.Machine, netip.Addr) bool { return f.responds.Load() },
		Transferring: func(context.Context, *state.Store) ([]string, error) { return f.moving, nil },
	})
	f.now = func() time.Time { return epoch.Add(time.Duration(f.elapsed.Load())) }
	must(t, registry.Register(t.Context(), documents, request("spot", "first key"), epoch.Add(-time.Hour)))
	return f
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run runs a component until the test ends.
func run(t *testing.T, component func(context.Context) error) {
	var running sync.WaitGroup
	running.Go(func() { _ = component(t.Context()) }) // they end only with ctx
	t.Cleanup(running.Wait)
}

// start reads the registry, and returns the ephemeral machines.
func (f *fleet) start(t *testing.T) []registry.Machine {
	t.Helper()
	run(t, f.opts.Machines.Run)
	list, _, err := f.opts.Machines.Ephemeral(t.Context())
	must(t, err)
	return list
}

func (f *fleet) add(t *testing.T, objects ...runtime.Object) {
	t.Helper()
	for _, o := range objects {
		must(t, f.api.Tracker().Add(o))
	}
}

func (f *fleet) change(t *testing.T, change func(*registry.Machine)) {
	t.Helper()
	must(t, registry.Update(t.Context(), f.opts.Documents, "spot", func(m *registry.Machine) error { change(m); return nil }))
}

// removed reports whether spot is evicted and has no Node.
func (f *fleet) removed(t *testing.T) bool {
	t.Helper()
	m, err := registry.Get(t.Context(), f.opts.Documents, "spot")
	must(t, err)
	_, err = f.api.CoreV1().Nodes().Get(t.Context(), "spot", metav1.GetOptions{})
	if m.State != registry.Evicted && err != nil && m.State != registry.Leaving {
		t.Errorf("the Node was deleted, but the record is %+v", m)
	}
	return m.State == registry.Evicted && err != nil
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	must(t, poll.Until(t.Context(), time.Minute, func(context.Context) error {
		if !done() {
			return fmt.Errorf("not yet: %s", what)
		}
		return nil
	}))
}

func volumeAt(key, value string) *corev1.PersistentVolume {
	term := corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: key, Operator: corev1.NodeSelectorOpIn, Values: []string{value}}}}
	return &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: "pv"},
		Spec:       corev1.PersistentVolumeSpec{NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{term}}}},
	}
}

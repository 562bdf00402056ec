package failover

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/node/peers"
)

// world has the servers a, b and c, and the agent "dead". The leader is a.
type world struct {
	second   int // of a simulated clock
	client   *fake.Clientset
	nodes    []*corev1.Node
	lease    *coordinationv1.Lease
	leaseErr error
	probes   map[string]peers.State // of the agent, by server; the default is Silent
	tunnel   string                 // the server to which the agent has one
	older    []string
	started  []string  // the servers in their first minute
	silent   time.Time // since when the agent is
}

func (w *world) now() time.Time { return time.Unix(int64(1000+w.second), 0) }

func (w *world) startServers(t *testing.T) *monitor {
	machines := []registry.Machine{{Name: "dead", Role: registry.Agent}}
	m := &monitor{client: w.client, now: w.now}
	for _, name := range []string{"c", "b", "a"} {
		m.witness = Witness{
			Name: name, SilentSince: func(string) time.Time { return w.silent },
			Machines:  func(context.Context) ([]registry.Machine, error) { return machines, nil },
			HasTunnel: func(node string) bool { return node == "dead" && w.tunnel == name },
			Probe: func(node string) peers.State {
				if node != "dead" {
					return peers.Alive
				}
				return cmp.Or(w.probes[name], peers.Silent)
			},
		}
		if slices.Contains(w.started, name) {
			m.witness.Started = time.Now().Add(time.Hour)
		}
		var handler http.Handler = m.witness
		if slices.Contains(w.older, name) {
			handler = http.NotFoundHandler()
		}
		server := httptest.NewTLSServer(handler)
		t.Cleanup(server.Close)
		m.servers = peer.Client{HTTP: server.Client()}
		machines = append(machines, registry.Machine{Name: name, Role: registry.Server, API: server.Listener.Addr().String()})
	}
	return m
}

// setPast sets the seconds in which the Lease was written, and the agent fell silent.
func (w *world) setPast(written, silent int64) {
	w.lease.ManagedFields = []metav1.ManagedFieldsEntry{{Time: new(metav1.Unix(1000+written, 0))}}
	w.silent = time.Unix(1000+silent, 0)
}

func (w *world) has(verb string) bool {
	return slices.ContainsFunc(w.client.Actions(), func(a clienttesting.Action) bool { return a.GetVerb() == verb })
}

const never = -1

// secondOfDeletion calls change before each pass, and returns when the pod was deleted.
func secondOfDeletion(t *testing.T, change func(*world)) int {
	pod, owners := statelessPod()
	dead := readyNode("dead")
	dead.Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeUnreachable, Effect: "NoSchedule"}} // no node controller runs
	w := &world{
		client: fake.NewClientset(pod, owners.ReplicaSet, owners.Deployment, dead), probes: map[string]peers.State{},
		lease: &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{ResourceVersion: "1"}},
	}
	w.client.PrependReactor("get", "leases", func(clienttesting.Action) (bool, runtime.Object, error) { return true, w.lease, w.leaseErr })
	change(w)
	for m := w.startServers(t); w.second < 100; w.second++ {
		w.nodes, w.leaseErr = []*corev1.Node{dead, readyNode("a"), readyNode("b"), readyNode("c")}, nil
		change(w)
		if err := m.checkNodes(t.Context(), w.nodes); !errors.Is(err, w.leaseErr) {
			t.Fatal(err)
		}
		if w.has("update") != w.has("delete") {
			t.Fatal("the node was marked without a deletion, or the reverse")
		}
		if w.has("delete") {
			return w.second
		}
	}
	return never
}

func TestWarnsUnlessMostServersGetAnswers(t *testing.T) {
	t.Parallel()
	seeing := report{Machines: map[string]opinion{"itself": {Probe: peers.Alive}, "agent": {Probe: peers.Silent}}}
	blind := report{Machines: map[string]opinion{"itself": {Probe: peers.Alive}, "agent": {Probe: peers.Unknown, Connected: true}}}
	if err := (reports{seeing, seeing, blind}).checkVoters(); err != nil {
		t.Error(err)
	}
	if (reports{seeing, blind, blind}).checkVoters() == nil {
		t.Error("no warning with one voter of three")
	}
}

func TestPodsAreReplacedOnlyWithAllEvidence(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		want   int
		change func(*world)
	}{
		"dead":                    {20, func(*world) {}},
		"clock of node is slow":   {20, func(w *world) { w.lease.Spec.RenewTime = &metav1.MicroTime{Time: time.Unix(1, 0)} }},
		"new leader":              {11, func(w *world) { w.lease.ManagedFields = []metav1.ManagedFieldsEntry{{Time: new(metav1.Unix(1, 0))}} }},
		"leader without answers":  {20, func(w *world) { w.probes["a"] = peers.Unknown }},
		"one older server":        {20, func(w *world) { w.older = []string{"b"} }},
		"two older servers":       {never, func(w *world) { w.older = []string{"b", "c"} }},
		"one server reaches it":   {never, func(w *world) { w.probes["c"] = peers.Alive }},
		"tunnel":                  {never, func(w *world) { w.tunnel = "c" }},
		"servers have started":    {never, func(w *world) { w.started = []string{"a", "b", "c"} }},
		"two servers restarted":   {20, func(w *world) { w.started = []string{"a", "b"} }},
		"new leader saw the loss": {2, func(w *world) { w.setPast(-18, -14) }},
		"renewed while silent":    {11, func(w *world) { w.setPast(-30, -60) }},
		"clock of server is slow": {11, func(w *world) { w.setPast(-900, 0) }},
		"API fails at the loss": {41, func(w *world) {
			if w.setPast(-5, 0); w.second < 30 {
				w.leaseErr = errors.New("timeout")
			}
		}},
		"lease is renewed": {never, func(w *world) { w.lease.ResourceVersion = w.now().Truncate(10 * time.Second).String() }},
		"API fails": {36, func(w *world) {
			if w.second == 15 {
				w.leaseErr = errors.New("timeout")
			}
		}},
		"most nodes lose their tunnels": {85, func(w *world) {
			if w.second == 5 {
				w.nodes = append(w.nodes, readyNode("d"), readyNode("e"), readyNode("f"))
			}
		}},
		"returns at the last moment": {never, func(w *world) {
			w.client.PrependReactor("list", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
				w.lease.ResourceVersion = w.now().String()
				return false, nil, nil
			})
		}},
	} {
		if got := secondOfDeletion(t, c.change); got != c.want {
			t.Errorf("%s: deleted in second %d, want %d", name, got, c.want)
		}
	}
}

func TestOneOddPodKeepsNoOtherOnDeadNode(t *testing.T) {
	t.Parallel()
	pod, owners := statelessPod()
	client := fake.NewClientset(owners.ReplicaSet, owners.Deployment)
	client.PrependReactor("get", "replicasets", func(a clienttesting.Action) (bool, runtime.Object, error) {
		return a.(clienttesting.GetAction).GetName() != owners.ReplicaSet.Name, nil, errors.New("cannot be read")
	})
	for owner, isError := range map[string]bool{".": false, "a/b": false, "unreadable": true} {
		odd := pod.DeepCopy()
		odd.OwnerReferences[0].Name = owner
		got, err := (&monitor{client: client}).replaceable(t.Context(), []*corev1.Pod{odd, pod}, []*corev1.Node{readyNode("a")})
		if len(got) != 1 || got[0] != pod || (err != nil) != isError {
			t.Errorf("with the owner %q, %d pods are replaced, and the error is %v", owner, len(got), err)
		}
	}
}

package servicelb

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/config"
)

// podOn is a pod on a node with a host port.
func podOn(node, name string, phase corev1.PodPhase, port int32, protocol corev1.Protocol) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "shop"}, Status: corev1.PodStatus{Phase: phase},
		Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Ports: []corev1.ContainerPort{{HostPort: port, Protocol: protocol}, {ContainerPort: 9}}}}},
	}
}

func TestHostPortsAreInUseOnTheirNode(t *testing.T) {
	t.Parallel()
	client := fake.NewClientset(
		podOn("one", "web", corev1.PodRunning, 80, ""), podOn("two", "dns", corev1.PodPending, 53, corev1.ProtocolUDP),
		podOn("one", "done", corev1.PodSucceeded, 81, ""), podOn("", "unscheduled", corev1.PodPending, 82, ""),
	)
	for node, want := range map[string]inUse{"one": {{80, corev1.ProtocolTCP}: "pod shop/web"}, "two": {{53, corev1.ProtocolUDP}: "pod shop/dns"}} {
		got, err := hostPorts(t.Context(), client, node)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("node %s: %s", node, diff)
		}
	}
}

func TestPortOfAPIServerIsReserved(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.API.HTTPSPort = 7443
	if _, ok := ownPorts(cfg)[Port{7443, corev1.ProtocolTCP}]; !ok {
		t.Error("a Service can have the port of the API server")
	}
}

func TestOnlyPortsOfThisClusterAreReserved(t *testing.T) {
	t.Parallel()
	vxlan, wireGuard, etcd := Port{8472, corev1.ProtocolUDP}, Port{51820, corev1.ProtocolUDP}, Port{2379, corev1.ProtocolTCP}
	for _, c := range []struct {
		backend   config.NetworkBackend
		datastore config.DatastoreKind
		want      map[Port]bool
	}{
		{config.BackendVXLAN, config.DatastoreSQLite, map[Port]bool{vxlan: true, etcd: true}},
		{config.BackendWireGuard, config.DatastoreEtcd, map[Port]bool{wireGuard: true, etcd: true}},
		{config.BackendHostGW, config.DatastoreExternal, nil},
		{config.BackendNone, config.DatastoreAuto, map[Port]bool{vxlan: true, wireGuard: true, etcd: true}},
	} {
		cfg := config.Default()
		cfg.Network.Backend, cfg.Datastore.Kind = c.backend, c.datastore
		for _, p := range []Port{vxlan, wireGuard, etcd} {
			if _, reserved := ownPorts(cfg)[p]; reserved != c.want[p] {
				t.Errorf("with %s and %s, port %v is reserved: %t", c.backend, c.datastore, p, reserved)
			}
		}
	}
}

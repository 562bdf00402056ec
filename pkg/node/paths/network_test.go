package paths

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/nettest"
	"github.com/kelp-project/kelp/pkg/node/network"
	"github.com/kelp-project/kelp/pkg/node/network/podlink"
	"github.com/kelp-project/kelp/pkg/node/peers"
)

// cluster is node a, with the API and a pod for DNS and the gateway, and node b behind VXLAN.
type cluster struct {
	*Checker
	nodes     []*corev1.Node
	b         string // network namespace
	kelpOnB   []net.Listener
	services  map[types.NamespacedName]*corev1.Service
	endpoints map[types.NamespacedName]*discoveryv1.EndpointSlice
}

const (
	nodeScript = `ip link set lo up; ip address add 192.0.2.$own/24 dev uplink; ip link set uplink up
		ip link add flannel.1 type vxlan id 1 dev uplink remote 192.0.2.$other dstport 8472; ip link set flannel.1 up
		ip address add 10.42.$own.0/32 dev flannel.1; ip route add 10.42.$other.0/24 via 10.42.$other.0 dev flannel.1 onlink
		sysctl -qw net.ipv4.ip_forward=1
		ip address add 2001:db8::$own/64 dev uplink nodad
		ip link add flannel-v6.1 type vxlan id 2 dev uplink remote 2001:db8::$other dstport 8472; ip link set flannel-v6.1 up
		ip address add fd42:$own::/128 dev flannel-v6.1 nodad; ip route add fd42:$other::/64 via fd42:$other:: dev flannel-v6.1 onlink
		sysctl -qw net.ipv6.conf.all.forwarding=1`
	serviceScript = `nft 'table ip kube-proxy { chain services { type nat hook prerouting priority dstnat
		dnat to ip daddr map { 10.43.0.1 : 192.0.2.1, 10.43.0.10 : 10.42.1.5, 10.43.0.80 : 10.42.1.5 }; }; }'`
	withoutDAD = "sysctl -qw net.ipv6.conf.default.accept_dad=0"
)

func newCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{
		nodes: []*corev1.Node{newNode("a", 1), newNode("b", 2)}, b: nettest.New(t),
		services: map[types.NamespacedName]*corev1.Service{}, endpoints: map[types.NamespacedName]*discoveryv1.EndpointSlice{},
	}
	c.onB(t, withoutDAD)
	must(t, shell(withoutDAD+"; ip link add uplink type veth peer name uplink netns "+c.b+"; own=1 other=2;"+nodeScript+";"+serviceScript))
	c.onB(t, "own=2 other=1;"+nodeScript+"; ip address add 10.42.2.255/32 dev lo; ip address add fd42:2::ffff:ffff:ffff:ffff/128 dev lo")
	listen(t, "/proc/self/ns/net", 6443)
	c.kelpOnB = []net.Listener{listen(t, c.b, podPort), listen(t, c.b, 10250)}
	startPod(t)
	c.addService(api, "10.43.0.1", "192.0.2.1", 6443)
	c.addService(dns, "10.43.0.10", "10.42.1.5", 53)
	c.addService(gateway, "10.43.0.80", "10.42.1.5", 80)
	cfg := config.Default()
	cfg.DataDir, cfg.Node.Name, cfg.Node.IPs = t.TempDir(), "a", []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1")}
	cfg.Network.ClusterCIDRs = []netip.Prefix{netip.MustParsePrefix("10.42.0.0/16"), netip.MustParsePrefix("fd42::/16")}
	node := &network.Node{PodCIDRs: []netip.Prefix{netip.MustParsePrefix("10.42.1.0/24"), netip.MustParsePrefix("fd42:1::/64")}, MTU: 1430, Uplink: "uplink", UplinkMTU: 1500}
	c.Checker = New(cfg, Inputs{
		Network:   func() *network.Node { return node },
		PeerState: func(string) peers.State { return peers.Unknown },
		Connect:   func() (kubernetes.Interface, error) { return nil, errors.New("no API") },
		Service: func(name types.NamespacedName) (*corev1.Service, []*discoveryv1.EndpointSlice) {
			return c.services[name], []*discoveryv1.EndpointSlice{c.endpoints[name]}
		},
	})
	t.Cleanup(func() { c.pod.close() })
	c.awaitAllPaths(t)
	return c
}

func startPod(t *testing.T) {
	t.Helper()
	namespace := nettest.New(t)
	address := podlink.Address{Pod: netip.MustParseAddr("10.42.1.5"), Gateway: netip.MustParseAddr("10.42.1.1")}
	must(t, podlink.Create(namespace, podlink.Link{Sandbox: "abc", Interface: "eth0", MTU: 1430, Addresses: []podlink.Address{address}}))
	listen(t, namespace, 80)
	var server net.PacketConn
	nettest.Inside(t, namespace, func() (err error) { server, err = net.ListenPacket("udp", ":53"); return err })
	t.Cleanup(func() { _ = server.Close() })
	go func() {
		query := make([]byte, 512)
		for n, from, err := server.ReadFrom(query); err == nil; n, from, err = server.ReadFrom(query) {
			_, _ = server.WriteTo(query[:n], from)
		}
	}()
}

func newNode(name string, number int) *corev1.Node {
	n := &corev1.Node{}
	n.Name, n.Spec.PodCIDRs = name, []string{fmt.Sprintf("10.42.%d.0/24", number), fmt.Sprintf("fd42:%d::/64", number)}
	n.Annotations = map[string]string{
		"flannel.alpha.coreos.com/public-ip":   fmt.Sprint("192.0.2.", number),
		"flannel.alpha.coreos.com/public-ipv6": fmt.Sprint("2001:db8::", number),
	}
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	n.Status.DaemonEndpoints.KubeletEndpoint.Port = 10250
	return n
}

func (c *cluster) addService(s service, address, endpoint string, port int32) {
	ports := []corev1.ServicePort{{Port: port, Protocol: corev1.Protocol(strings.ToUpper(s.protocol))}}
	c.services[s.NamespacedName] = &corev1.Service{Spec: corev1.ServiceSpec{ClusterIPs: []string{address}, Ports: ports, Selector: map[string]string{"app": s.Name}}}
	c.endpoints[s.NamespacedName] = &discoveryv1.EndpointSlice{Ports: []discoveryv1.EndpointPort{{Port: &port}}, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{endpoint}}}}
}

func listen(t *testing.T, namespace string, port int) (l net.Listener) {
	t.Helper()
	nettest.Inside(t, namespace, func() (err error) { l, err = net.Listen("tcp", fmt.Sprint(":", port)); return err })
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func (c *cluster) onB(t *testing.T, script string) {
	t.Helper()
	nettest.Inside(t, c.b, func() error { return shell(script) })
}

func shell(script string) error {
	if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", script, err, out)
	}
	return nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

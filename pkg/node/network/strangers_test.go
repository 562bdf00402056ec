package network

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/knftables"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/nettest"
)

func closeNetwork(t *testing.T, n config.Network, nodes ...*corev1.Node) {
	t.Helper()
	nft, err := knftables.New(knftables.InetFamily, strangersTable)
	if err != nil {
		t.Fatal(err)
	}
	tx := nft.NewTransaction()
	addStrangerRules(tx, n, peersOf(nodes), []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1")})
	if err := nft.Run(t.Context(), tx); err != nil {
		t.Fatal(err)
	}
}

func nodeAt(addresses ...string) *corev1.Node {
	node := &corev1.Node{}
	for _, address := range addresses {
		node.Status.Addresses = append(node.Status.Addresses, corev1.NodeAddress{Address: address})
	}
	return node
}

func TestOnlyNodesCanSendToVXLAN(t *testing.T) {
	t.Parallel()
	if !nettest.Isolate(t, "ip", "nft") {
		return
	}
	connectNodes(t, config.BackendVXLAN)
	awaitConnection(t)
	n := config.Default().Network
	closeNetwork(t, n, nodeAt("192.0.2.1", "one"))
	if conn, err := net.DialTimeout("tcp", "10.42.1.0:9000", time.Second); err == nil {
		_ = conn.Close()
		t.Fatal("the answer of a machine that is no node has arrived")
	}
	closeNetwork(t, n, nodeAt("192.0.2.1"), nodeAt("192.0.2.2", "two"))
	awaitConnection(t)

	var neighbors []struct{ Lladdr string }
	if err := json.Unmarshal([]byte(runIn(t, "ip -json neighbor show dev flannel.1")), &neighbors); err != nil || len(neighbors) != 1 {
		t.Fatal(neighbors, err)
	}
	behindNAT := nodeAt("198.51.100.2")
	behindNAT.Annotations = map[string]string{annotationPrefix + "/backend-data": fmt.Sprintf(`{"VNI": 1, "VtepMAC": %q}`, neighbors[0].Lladdr)}
	closeNetwork(t, n, nodeAt("192.0.2.1"), behindNAT)
	awaitConnection(t)
}

// startClient connects another network namespace. It returns a function that lists the addresses at which that
// namespace reaches the port 9000 of this one.
func startClient(t *testing.T, addresses string) (reached func() string) {
	t.Helper()
	client := exec.CommandContext(t.Context(), "tail", "-f", "/dev/null")
	client.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	listener, err := net.Listen("tcp", ":9000")
	if err := errors.Join(err, client.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = listener.Close(), client.Wait() }) // it is killed
	there := fmt.Sprintf("nsenter -n -t %d", client.Process.Pid)
	runIn(t, fmt.Sprintf(`set -e; ip link set lo up; ip link add uplink type veth peer name uplink netns %d
		ip link set uplink up; ip address add 192.0.2.1/24 dev uplink; ip address add 2001:db8::1/64 dev uplink nodad
		%s sh -ec 'ip link set uplink up; ip address add 192.0.2.2/24 dev uplink; ip address add 2001:db8::2/64 dev uplink nodad
			ip route add default via 192.0.2.1; ip route add default via 2001:db8::1'`, client.Process.Pid, there))
	return func() string {
		return runIn(t, "{ for a in "+addresses+"; do "+there+` timeout 2 bash -c ": >/dev/tcp/$a/9000" && echo $a & done; wait; } | LC_ALL=C sort | xargs`)
	}
}

func TestOnlyKnownSourcesReachPods(t *testing.T) {
	t.Parallel()
	if !nettest.Isolate(t, "ip", "nft", "nsenter", "bash") {
		return
	}
	const all, ofHost = "10.42.0.9 10.43.0.9 10.43.7.1 192.0.2.1 fd42::9", "10.43.7.1 192.0.2.1"
	reached := startClient(t, all)
	runIn(t, "ip address add 10.43.7.1/24 dev uplink; for a in 10.42.0.9 10.43.0.9 fd42::9; do ip address add $a dev lo; done")
	expect := func(want string) {
		t.Helper()
		eventually(t, func() error {
			if got := strings.TrimSpace(reached()); got != want {
				return fmt.Errorf("the client reaches %q, want %q", got, want)
			}
			return nil
		})
	}
	for _, backend := range []config.NetworkBackend{config.BackendVXLAN, config.BackendHostGW, config.BackendWireGuard} {
		n := config.Default().Network
		n.Backend = backend
		n.ClusterCIDRs = append(n.ClusterCIDRs, netip.MustParsePrefix("fd42::/56"))
		closeNetwork(t, n, nodeAt("192.0.2.2", "2001:db8::2"))
		expect(all)
		closeNetwork(t, n, nodeAt("192.0.2.3"))
		expect(ofHost)
		n.AllowedSources = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24"), netip.MustParsePrefix("2001:db8::/64")}
		closeNetwork(t, n)
		expect(all)
	}
}
